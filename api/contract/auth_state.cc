#include "api/contract/auth_state.h"

#include <algorithm>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/key_range.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"

namespace regent::api {
namespace {

// Each function checks in etcd's order. After an error, the state is discarded.
class AuthChange {
 public:
  AuthChange(AuthState& state, const AuthRequest& request) : state_(state), request_(request) {}

  absl::Status Apply() {
    using Kind = AuthRequest::Kind;
    switch (request_.kind) {
      case Kind::kEnable:
        return Enable();
      case Kind::kDisable:
        return Disable();
      case Kind::kUserAdd:
        return AddUser();
      case Kind::kUserDelete:
        return DeleteUser();
      case Kind::kUserChangePassword:
        return ChangePassword();
      case Kind::kUserGrantRole:
        return GrantRole();
      case Kind::kUserRevokeRole:
        return RevokeRole();
      case Kind::kRoleAdd:
        return AddRole();
      case Kind::kRoleDelete:
        return DeleteRole();
      case Kind::kRoleGrantPermission:
        return GrantPermission();
      case Kind::kRoleRevokePermission:
        return RevokePermission();
      case Kind::kLogin:
        break;
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Enable() {
    const User* root = state_.FindUser(kRootName);
    if (root == nullptr) return ErrRootUserNotExist();
    if (!root->HasRole(kRootName)) return ErrRootRoleNotExist();
    state_.enabled = true;
    return absl::OkStatus();
  }

  absl::Status Disable() {
    if (!std::exchange(state_.enabled, false)) return absl::OkStatus();
    for (auto& [name, user] : state_.users) user = std::make_shared<const User>(WithoutTokens(*user));
    return Count();
  }

  absl::Status AddUser() {
    if (request_.user.empty()) return ErrUserEmpty();
    if (request_.user.size() > kAuthNameBytesMax) return ErrRequestTooLarge();
    if (state_.users.contains(request_.user)) return ErrUserAlreadyExists();
    User user;
    user.no_password = request_.no_password;
    return SetPassword(std::move(user));
  }

  absl::Status DeleteUser() {
    if (state_.enabled && request_.user == kRootName) return ErrInvalidAuthManagement();
    return state_.users.erase(request_.user) == 0 ? ErrUserNotFound() : Count();
  }

  absl::Status ChangePassword() {
    REGENT_ASSIGN_OR_RETURN(User user, NamedUser());
    return SetPassword(std::move(user));
  }

  absl::Status SetPassword(User user) {
    if (!user.no_password) user.password_hash = request_.hash;
    return Put(WithoutTokens(std::move(user)));
  }

  absl::Status GrantRole() {
    REGENT_ASSIGN_OR_RETURN(User user, NamedUser());
    if (request_.role != kRootName && !state_.roles.contains(request_.role)) return ErrRoleNotFound();
    if (user.HasRole(request_.role)) return absl::OkStatus();
    user.roles.insert(std::upper_bound(user.roles.begin(), user.roles.end(), request_.role), request_.role);
    return Put(std::move(user));
  }

  absl::Status RevokeRole() {
    if (state_.enabled && request_.user == kRootName && request_.role == kRootName) return ErrInvalidAuthManagement();
    REGENT_ASSIGN_OR_RETURN(User user, NamedUser());
    return std::erase(user.roles, request_.role) == 0 ? ErrRoleNotGranted() : Put(std::move(user));
  }

  absl::Status AddRole() {
    if (request_.role.empty()) return ErrRoleEmpty();
    if (request_.role.size() > kAuthNameBytesMax) return ErrRequestTooLarge();
    return state_.roles.contains(request_.role) ? ErrRoleAlreadyExists() : Put(Role());
  }

  absl::Status DeleteRole() {
    if (state_.enabled && request_.role == kRootName) return ErrInvalidAuthManagement();
    if (state_.roles.erase(request_.role) == 0) return ErrRoleNotFound();
    for (const auto& [name, holder] : state_.users) {
      if (!holder->HasRole(request_.role)) continue;
      User user = *holder;
      std::erase(user.roles, request_.role);
      state_.PutUser(name, std::move(user));
    }
    return Count();
  }

  // etcd looks only at the first permission with the key, so a range can be listed twice.
  absl::Status GrantPermission() {
    if (!request_.permission.has_value()) return ErrPermissionNotGiven();
    const Permission& granted = *request_.permission;
    if (granted.key.empty() || RangeIsEmpty(granted.key, granted.range_end)) return ErrInvalidAuthManagement();
    REGENT_ASSIGN_OR_RETURN(Role role, NamedRole());
    const auto by_key = [](const Permission& one, const Permission& other) { return one.key < other.key; };
    const auto [first, end] = std::equal_range(role.permissions.begin(), role.permissions.end(), granted, by_key);
    if (first != end && first->range_end == granted.range_end) {
      first->type = granted.type;
    } else {
      role.permissions.insert(end, granted);
    }
    return Put(std::move(role));
  }

  absl::Status RevokePermission() {
    REGENT_ASSIGN_OR_RETURN(Role role, NamedRole());
    const Permission revoked = request_.permission.value_or(Permission());
    const size_t erased = std::erase_if(role.permissions, [&](const Permission& one) {
      return one.key == revoked.key && one.range_end == revoked.range_end;
    });
    return erased == 0 ? ErrPermissionNotGranted() : Put(std::move(role));
  }

  absl::StatusOr<User> NamedUser() const {
    const User* user = state_.FindUser(request_.user);
    if (user == nullptr) return ErrUserNotFound();
    return *user;
  }

  absl::StatusOr<Role> NamedRole() const {
    const auto role = state_.roles.find(request_.role);
    if (role == state_.roles.end()) return ErrRoleNotFound();
    return *role->second;
  }

  User WithoutTokens(User user) const {
    user.tokens_since = state_.revision + 1;
    return user;
  }

  absl::Status Put(User user) {
    state_.PutUser(request_.user, std::move(user));
    return Count();
  }

  absl::Status Put(Role role) {
    state_.roles[request_.role] = std::make_shared<const Role>(std::move(role));
    for (const auto& [name, user] : state_.users) {
      if (user->HasRole(request_.role)) state_.PutUser(name, *user);
    }
    return Count();
  }

  absl::Status Count() {
    ++state_.revision;
    return absl::OkStatus();
  }

  AuthState& state_;
  const AuthRequest& request_;
};

}  // namespace

bool User::HasRole(std::string_view role) const { return std::binary_search(roles.begin(), roles.end(), role); }

const User* AuthState::FindUser(std::string_view name) const {
  const auto found = users.find(name);
  return found == users.end() ? nullptr : found->second.get();
}

void AuthState::PutUser(const std::string& name, User user) {
  user.readable = user.writable = KeySet();
  for (const std::string& role_name : user.roles) {
    const auto role = roles.find(role_name);
    if (role == roles.end()) continue;
    for (const auto& [type, key, range_end] : role->second->permissions) {
      if (RangeIsEmpty(key, range_end)) continue;  // older versions of etcd store such ranges
      if (type == Permission::kRead || type == Permission::kReadWrite) user.readable.Add(key, range_end);
      if (type == Permission::kWrite || type == Permission::kReadWrite) user.writable.Add(key, range_end);
    }
  }
  users[name] = std::make_shared<const User>(std::move(user));
}

absl::StatusOr<AuthState> AfterRequest(AuthState state, const AuthRequest& request) {
  REGENT_RETURN_IF_ERROR(AuthChange(state, request).Apply());
  return state;
}

}  // namespace regent::api
