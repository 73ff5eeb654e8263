// Encodes and decodes etcd's protobuf messages about users and roles (proto/auth.proto, proto/permission.proto).
// Clients send these messages, and etcd's log and database file contain them. Regent's store keeps users and roles in
// the same encoding.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/contract/auth_state.h"
#include "api/contract/requests.h"

namespace regent::api {

// A request of the Auth service as a client sends it. `request.hash` is still empty: the password is in the other two
// fields.
struct AuthMessage {
  AuthRequest request;
  std::string password;     // in plain text
  std::string hash_base64;  // a hash of the password that the client has computed itself
};

// Decodes the request message of the RPC that `kind` stands for; kLogin stands for Authenticate. For UserGet, pass
// kUserDelete, and for RoleGet, pass kRoleDelete, whose messages have the same fields. Errors: ErrMalformedRequest;
// ErrMalformedText if a string is not UTF-8.
absl::StatusOr<AuthMessage> DecodeAuthMessage(AuthRequest::Kind kind, std::string_view bytes);

// etcd's name for the request in its log lines, such as "auth_user_add".
std::string_view AuthRequestName(AuthRequest::Kind kind);

std::string EncodePermission(const Permission& permission);
std::string EncodeUser(std::string_view name, const User& user);
std::string EncodeRole(std::string_view name, const Role& role);

// Decode the results of EncodeUser and EncodeRole, without the name. nullopt: malformed. The fields of User that are
// not stored stay empty.
std::optional<User> ParseUser(std::string_view bytes);
std::optional<Role> ParseRole(std::string_view bytes);

}  // namespace regent::api
