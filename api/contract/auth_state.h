// Users, roles and the switch for authentication, as a value. The state machine replicates it and publishes immutable
// copies, which share the users and roles that have not changed. permissions.h decides what the state permits.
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

inline constexpr char kRootName[] = "root";  // of a user, and of a role that permits everything and need not exist

struct User {
  std::string password_hash;       // bcrypt
  std::vector<std::string> roles;  // ascending
  bool no_password = false;        // known only by a certificate

  // Not stored:
  KeySet readable, writable;  // through all roles
  uint64_t tokens_since = 0;  // simple tokens from an earlier AuthState::revision are invalid

  bool HasRole(std::string_view role) const;
};

struct Role {
  std::vector<Permission> permissions;  // by key
};

struct AuthState {
  template <typename T>
  using ByName = std::map<std::string, std::shared_ptr<const T>, std::less<>>;

  bool enabled = false;
  uint64_t revision = 1;  // counts the changes, except for enabling
  ByName<User> users;
  ByName<Role> roles;

  const User* FindUser(std::string_view name) const;  // null: there is none
  // Adds or replaces a user, and derives its keys from the roles.
  void PutUser(const std::string& name, User user);
  // Whether a request has led from `earlier` to this state by changing something.
  bool DiffersFrom(const AuthState& earlier) const {
    return revision != earlier.revision || enabled != earlier.enabled;
  }
};

// The state after `request`, or etcd's error. It does not check who asks. The cost grows with the number of users.
absl::StatusOr<AuthState> AfterRequest(AuthState state, const AuthRequest& request);

}  // namespace regent::api
