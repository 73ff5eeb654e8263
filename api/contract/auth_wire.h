// The protobuf messages about users and roles (proto/auth.proto, proto/permission.proto). Clients send them, and etcd's
// log and database file contain them. The store keeps users and roles in the same encoding.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/contract/auth_state.h"
#include "api/contract/requests.h"

namespace regent::api {

// A request as a client sends it. `request.hash` is empty.
struct AuthMessage {
  AuthRequest request;
  std::string password;
  std::string hash_base64;
};

// Decodes the request of the method for `kind`; kLogin is Authenticate. UserGet has the fields of kUserDelete, and
// RoleGet those of kRoleDelete. Errors: ErrMalformedRequest, ErrMalformedText.
absl::StatusOr<AuthMessage> DecodeAuthMessage(AuthRequest::Kind kind, std::string_view bytes);

// etcd's name for the request in its log lines, such as "auth_user_add".
std::string_view AuthRequestName(AuthRequest::Kind kind);

std::string EncodePermission(const Permission& permission);
std::string EncodeUser(std::string_view name, const User& user);
std::string EncodeRole(std::string_view name, const Role& role);

// nullopt: malformed. The fields of a user that are not stored stay empty.
std::optional<User> ParseUser(std::string_view bytes);
std::optional<Role> ParseRole(std::string_view bytes);

}  // namespace regent::api
