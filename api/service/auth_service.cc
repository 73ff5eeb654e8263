#include "api/service/auth_service.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/contract/auth_wire.h"
#include "api/contract/errors.h"
#include "api/contract/key_range.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "api/service/encode.h"
#include "api/service/propose.h"

namespace regent::api {
namespace {

using AuthKind = AuthRequest::Kind;
using AuthHandler = void (*)(ServiceContext& context, const std::shared_ptr<Call>& call, AuthMessage message);

// `kind`: for DecodeAuthMessage.
Method AuthMethod(ServiceContext& context, const std::string& name, AuthKind kind, AuthHandler handler) {
  const auto run = [&context, kind, handler](const std::shared_ptr<Call>& call, std::string_view bytes) {
    absl::StatusOr<AuthMessage> message = DecodeAuthMessage(kind, bytes);
    if (!message.ok()) return Fail(*call, message.status());
    if (const absl::Status admitted = context.Admit(*call); !admitted.ok()) return Fail(*call, admitted);
    context.AwaitState(Freshness::kLinearizable, *call,
                       [&context, call, handler, message = *std::move(message)](const absl::Status& status) mutable {
                         if (!status.ok()) return Fail(*call, status);
                         handler(context, call, std::move(message));
                       });
  };
  return {.path = "/etcdserverpb.Auth/" + name, .kind = Method::Kind::kUnary, .unary = run, .stream = nullptr};
}

// ---- changes -------------------------------------------------------------------------------------------------------

bool NeedsHashing(const AuthMessage& message) {
  if (message.request.kind == AuthKind::kUserAdd) return !message.request.no_password;
  return message.request.kind == AuthKind::kUserChangePassword && !message.password.empty();
}

// A client may send the hash in place of a new password.
absl::Status TakeClientsHash(const AuthState& state, AuthMessage& message) {
  if (message.request.kind != AuthKind::kUserChangePassword || NeedsHashing(message)) return absl::OkStatus();
  if (state.FindUser(message.request.user)->no_password) return absl::OkStatus();
  const bool is_base64 =
      message.hash_base64.size() % 4 == 0 && absl::Base64Unescape(message.hash_base64, &message.request.hash);
  return is_base64 ? absl::OkStatus() : ErrNoPasswordUser();
}

void ProposeChange(ServiceContext& context, const std::shared_ptr<Call>& call, AuthRequest request) {
  Propose<AuthResult>(context, call, std::move(request),
                      [](const Header& header, const AuthResult&) { return EncodeHeaderOnly(header); });
}

void ChangeUsers(ServiceContext& context, const std::shared_ptr<Call>& call, AuthMessage message) {
  if (NeedsHashing(message)) {
    if (message.password.size() > kPasswordBytesMax) return Fail(*call, ErrPasswordTooLong());
    if (message.password.find('\0') != std::string::npos) return Fail(*call, ErrPasswordHasZero());
  }
  bool changes = false;
  const absl::Status tried =
      context.Permits(*call, [&](const AuthState& state, const Identity& caller) -> absl::Status {
        REGENT_RETURN_IF_ERROR(AuthorizeWrite(state, caller, message.request, [](LeaseId, VisitKey) {}));
        REGENT_ASSIGN_OR_RETURN(const AuthState after, AfterRequest(state, message.request));
        changes = after.DiffersFrom(state);
        return TakeClientsHash(state, message);
      });
  if (!tried.ok()) return Fail(*call, tried);
  if (!changes) return Answer(*call, EncodeHeaderOnly(context.HeaderAt({})));
  if (!NeedsHashing(message)) return ProposeChange(context, call, std::move(message.request));
  context.options().credentials->Hash(
      std::move(message.password), call->deadline(),
      [&context, call, request = std::move(message.request)](absl::StatusOr<std::string> hash) mutable {
        if (!hash.ok()) return Fail(*call, hash.status());
        request.hash = *std::move(hash);
        ProposeChange(context, call, std::move(request));
      });
}

void Authenticate(ServiceContext& context, const std::shared_ptr<Call>& call, AuthMessage message) {
  std::shared_ptr<const AuthState> state = context.backend().auth();
  if (!state->enabled) return Fail(*call, ErrAuthNotEnabled());
  const User* user = state->FindUser(message.request.user);
  if (user == nullptr) return Fail(*call, ErrAuthFailed());
  if (user->no_password) return Fail(*call, ErrNoPasswordUser());
  context.options().credentials->LogIn(std::move(state), std::move(message.request.user), std::move(message.password),
                                       call->deadline(), [&context, call](const absl::StatusOr<std::string>& token) {
                                         if (!token.ok()) return Fail(*call, token.status());
                                         std::string answer = EncodeHeaderOnly(context.HeaderAt({}));
                                         AppendBytes(answer, 2, *token);
                                         Answer(*call, std::move(answer));
                                       });
}

// ---- reads ---------------------------------------------------------------------------------------------------------

// Appends the fields behind the header to `out`.
using DescribeAuth = absl::Status (*)(const AuthState& state, const Identity& caller, const AuthRequest& request,
                                      std::string& out);

template <DescribeAuth describe>
void ReadUsers(ServiceContext& context, const std::shared_ptr<Call>& call, AuthMessage message) {
  std::string answer = EncodeHeaderOnly(context.HeaderAt({}));
  const absl::Status status = context.Permits(*call, [&](const AuthState& state, const Identity& caller) {
    return describe(state, caller, message.request, answer);
  });
  status.ok() ? Answer(*call, std::move(answer)) : Fail(*call, status);
}

absl::Status DescribeStatus(const AuthState& state, const Identity& /*caller*/, const AuthRequest& /*request*/,
                            std::string& out) {
  AppendBool(out, 2, state.enabled);
  AppendUint64(out, 3, state.revision);
  return absl::OkStatus();
}

absl::Status DescribeUser(const AuthState& state, const Identity& caller, const AuthRequest& request,
                          std::string& out) {
  REGENT_RETURN_IF_ERROR(AuthorizeUserGet(state, caller, request.user));
  const User* user = state.FindUser(request.user);
  if (user == nullptr) return ErrUserNotFound();
  for (const std::string& role : user->roles) AppendMessage(out, 2, role);
  return absl::OkStatus();
}

absl::Status DescribeRole(const AuthState& state, const Identity& caller, const AuthRequest& request,
                          std::string& out) {
  REGENT_RETURN_IF_ERROR(AuthorizeRoleGet(state, caller, request.role));
  const auto role = state.roles.find(request.role);
  if (role == state.roles.end()) return ErrRoleNotFound();
  const std::vector<Permission> all = {{.type = Permission::kReadWrite, .key = "", .range_end = std::string(kFromKey)}};
  for (const Permission& permission : request.role == kRootName ? all : role->second->permissions) {
    AppendMessage(out, 2, EncodePermission(permission));
  }
  return absl::OkStatus();
}

template <auto names>
absl::Status DescribeNames(const AuthState& state, const Identity& caller, const AuthRequest& /*request*/,
                           std::string& out) {
  REGENT_RETURN_IF_ERROR(AuthorizeNames(state, caller));
  for (const auto& named : state.*names) AppendMessage(out, 2, named.first);
  return absl::OkStatus();
}

}  // namespace

std::vector<Method> AuthMethods(ServiceContext& context) {
  constexpr AuthKind kEmpty = AuthKind::kEnable;  // a request without fields
  return {
      AuthMethod(context, "AuthEnable", AuthKind::kEnable, &ChangeUsers),
      AuthMethod(context, "AuthDisable", AuthKind::kDisable, &ChangeUsers),
      AuthMethod(context, "AuthStatus", kEmpty, &ReadUsers<&DescribeStatus>),
      AuthMethod(context, "Authenticate", AuthKind::kLogin, &Authenticate),
      AuthMethod(context, "UserAdd", AuthKind::kUserAdd, &ChangeUsers),
      AuthMethod(context, "UserGet", AuthKind::kUserDelete, &ReadUsers<&DescribeUser>),
      AuthMethod(context, "UserList", kEmpty, &ReadUsers<&DescribeNames<&AuthState::users>>),
      AuthMethod(context, "UserDelete", AuthKind::kUserDelete, &ChangeUsers),
      AuthMethod(context, "UserChangePassword", AuthKind::kUserChangePassword, &ChangeUsers),
      AuthMethod(context, "UserGrantRole", AuthKind::kUserGrantRole, &ChangeUsers),
      AuthMethod(context, "UserRevokeRole", AuthKind::kUserRevokeRole, &ChangeUsers),
      AuthMethod(context, "RoleAdd", AuthKind::kRoleAdd, &ChangeUsers),
      AuthMethod(context, "RoleGet", AuthKind::kRoleDelete, &ReadUsers<&DescribeRole>),
      AuthMethod(context, "RoleList", kEmpty, &ReadUsers<&DescribeNames<&AuthState::roles>>),
      AuthMethod(context, "RoleDelete", AuthKind::kRoleDelete, &ChangeUsers),
      AuthMethod(context, "RoleGrantPermission", AuthKind::kRoleGrantPermission, &ChangeUsers),
      AuthMethod(context, "RoleRevokePermission", AuthKind::kRoleRevokePermission, &ChangeUsers),
  };
}

}  // namespace regent::api
