// The data of etcd's role-based access control as one value: the users, the roles, and whether authentication is
// enabled. A user has roles, and a role has permissions to read or write ranges of keys.
//
// The state machine changes this value as it applies the log, and publishes immutable copies for other threads. The
// copies share the users and roles that have not changed. permissions.h decides what a state permits.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/key_set.h"
#include "api/contract/requests.h"

namespace regent::api {

// The name of the administrator's user, and of a role that permits everything. That role can be granted without being
// created first.
inline constexpr char kRootName[] = "root";

struct User {
  std::string password_hash;       // bcrypt
  std::vector<std::string> roles;  // ascending
  bool no_password = false;        // the user has no password, and authenticates only with a client certificate

  // These fields are not stored on disk:
  KeySet readable, writable;  // the keys that the user's roles together permit
  // Invalidates old logins, as after a change of the password: a simple token (etcd's kind of token that is not a JWT)
  // is invalid if it was issued at an AuthState::revision below this one.
  uint64_t tokens_since = 0;

  bool HasRole(std::string_view role) const;
};

struct Role {
  std::vector<Permission> permissions;  // sorted by key
};

struct AuthState {
  template <typename T>
  using ByName = std::map<std::string, std::shared_ptr<const T>, std::less<>>;

  bool enabled = false;   // whether authentication is enabled
  uint64_t revision = 1;  // rises with each change, except for enabling authentication
  ByName<User> users;
  ByName<Role> roles;

  const User* FindUser(std::string_view name) const;  // null: there is none
  // Adds or replaces a user, and computes User::readable and User::writable from the user's roles.
  void PutUser(const std::string& name, User user);
  // Whether the request that led from `earlier` to this state has changed anything.
  bool DiffersFrom(const AuthState& earlier) const {
    return revision != earlier.revision || enabled != earlier.enabled;
  }
};

// Applies `request` to `state`, and returns the new state or etcd's error. Does not check the caller's permissions. The
// cost grows with the number of users.
absl::StatusOr<AuthState> AfterRequest(AuthState state, const AuthRequest& request);

}  // namespace regent::api
