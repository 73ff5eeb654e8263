#include "api/contract/auth_wire.h"

#include <algorithm>
#include <array>

#include "api/contract/errors.h"
#include "api/contract/utf8.h"
#include "api/contract/wire.h"

namespace regent::api {
namespace {

// The numbers of a request's fields; 0: it has no such field.
struct AuthFields {
  std::string_view name;
  int user = 0, role = 0, password = 0, hash = 0, options = 0, permission = 0;
};

// In the order of AuthRequest::Kind.
constexpr auto kAuthFields = std::to_array<AuthFields>({
    {.name = "auth_enable"},
    {.name = "auth_disable"},
    {.name = "auth_user_add", .user = 1, .password = 2, .hash = 4, .options = 3},
    {.name = "auth_user_delete", .user = 1},
    {.name = "auth_user_change_password", .user = 1, .password = 2, .hash = 3},
    {.name = "auth_user_grant_role", .user = 1, .role = 2},
    {.name = "auth_user_revoke_role", .user = 1, .role = 2},
    {.name = "auth_role_add", .role = 1},
    {.name = "auth_role_delete", .role = 1},
    {.name = "auth_role_grant_permission", .role = 1, .permission = 2},
    {.name = "auth_role_revoke_permission", .role = 1},
    {.name = "authenticate", .user = 1, .password = 2},
});
static_assert(kAuthFields.size() == static_cast<size_t>(AuthRequest::Kind::kLogin) + 1);

// Both return false if the message is malformed.
bool MergePermission(std::string_view bytes, Permission& permission) {
  WireReader reader(bytes);
  while (const std::optional<WireField> field = reader.Next()) {
    if (field->tag == VarintTag(1)) permission.type = static_cast<int32_t>(field->varint);
    if (field->tag == BytesTag(2)) permission.key = field->bytes;
    if (field->tag == BytesTag(3)) permission.range_end = field->bytes;
  }
  return !reader.malformed();
}

bool MergeUserOptions(std::string_view bytes, bool& no_password) {
  WireReader reader(bytes);
  while (const std::optional<WireField> field = reader.Next()) {
    if (field->tag == VarintTag(1)) no_password = field->boolean();
  }
  return !reader.malformed();
}

std::string* TextField(const AuthFields& fields, uint32_t tag, AuthMessage& message) {
  if (tag == BytesTag(fields.user)) return &message.request.user;
  if (tag == BytesTag(fields.role)) return &message.request.role;
  if (tag == BytesTag(fields.password)) return &message.password;
  return tag == BytesTag(fields.hash) ? &message.hash_base64 : nullptr;
}

}  // namespace

absl::StatusOr<AuthMessage> DecodeAuthMessage(AuthRequest::Kind kind, std::string_view bytes) {
  const AuthFields& fields = kAuthFields[static_cast<size_t>(kind)];
  AuthMessage message;
  AuthRequest& request = message.request;
  request.kind = kind;
  WireReader reader(bytes);
  while (const std::optional<WireField> field = reader.Next()) {
    if (std::string* text = TextField(fields, field->tag, message)) {
      if (!IsUtf8(field->bytes)) return ErrMalformedText();
      *text = field->bytes;
    } else if (field->tag == BytesTag(fields.options)) {
      if (!MergeUserOptions(field->bytes, request.no_password)) return ErrMalformedRequest();
    } else if (field->tag == BytesTag(fields.permission)) {
      Permission& permission = request.permission.has_value() ? *request.permission : request.permission.emplace();
      if (!MergePermission(field->bytes, permission)) return ErrMalformedRequest();
    }
  }
  if (reader.malformed()) return ErrMalformedRequest();
  if (kind == AuthRequest::Kind::kRoleRevokePermission) {  // it has key and range_end at the numbers of a permission
    Permission& revoked = request.permission.emplace();
    MergePermission(bytes, revoked);
    revoked.type = Permission::kRead;
  }
  return message;
}

std::string_view AuthRequestName(AuthRequest::Kind kind) { return kAuthFields[static_cast<size_t>(kind)].name; }

std::string EncodePermission(const Permission& permission) {
  std::string out;
  AppendInt64(out, 1, permission.type);
  AppendBytes(out, 2, permission.key);
  AppendBytes(out, 3, permission.range_end);
  return out;
}

std::string EncodeUser(std::string_view name, const User& user) {
  std::string out;
  AppendBytes(out, 1, name);
  AppendBytes(out, 2, user.password_hash);
  for (const std::string& role : user.roles) AppendMessage(out, 3, role);
  std::string options;
  AppendBool(options, 1, user.no_password);
  AppendMessage(out, 4, options);
  return out;
}

std::string EncodeRole(std::string_view name, const Role& role) {
  std::string out;
  AppendBytes(out, 1, name);
  for (const Permission& permission : role.permissions) AppendMessage(out, 2, EncodePermission(permission));
  return out;
}

std::optional<User> ParseUser(std::string_view bytes) {
  User user;
  WireReader reader(bytes);
  while (const std::optional<WireField> field = reader.Next()) {
    if (field->tag == BytesTag(2)) user.password_hash = field->bytes;
    if (field->tag == BytesTag(3)) user.roles.emplace_back(field->bytes);
    if (field->tag == BytesTag(4) && !MergeUserOptions(field->bytes, user.no_password)) return std::nullopt;
  }
  if (reader.malformed()) return std::nullopt;
  std::sort(user.roles.begin(), user.roles.end());
  return user;
}

std::optional<Role> ParseRole(std::string_view bytes) {
  Role role;
  WireReader reader(bytes);
  while (const std::optional<WireField> field = reader.Next()) {
    if (field->tag != BytesTag(2)) continue;
    if (!MergePermission(field->bytes, role.permissions.emplace_back())) return std::nullopt;
  }
  if (reader.malformed()) return std::nullopt;
  std::stable_sort(role.permissions.begin(), role.permissions.end(),
                   [](const Permission& one, const Permission& other) { return one.key < other.key; });
  return role;
}

}  // namespace regent::api
