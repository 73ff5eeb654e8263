#include "api/contract/permissions.h"

#include <memory>
#include <set>
#include <variant>

#include "api/contract/errors.h"
#include "api/contract/status_macros.h"

namespace regent::api {
namespace {

bool IsRoot(const AuthState& state, const Identity& caller) { return Authorize(state, caller, Need::kRoot).ok(); }

absl::Status AuthorizeEach(const AuthState& state, const Identity& caller, Need need, KeyWalk keys) {
  absl::Status status;
  keys([&](std::string_view key) {
    status = Authorize(state, caller, need, key);
    return status.ok();
  });
  return status;
}

class RequestRules {
 public:
  RequestRules(const AuthState& state, const Identity& caller, KeysOfLease keys_of)
      : state_(state), caller_(caller), keys_of_(keys_of) {}

  absl::Status operator()(const RangeRequest& range) const { return Keys(Need::kRead, range.key, range.range_end); }

  absl::Status operator()(const PutRequest& put) const {
    REGENT_RETURN_IF_ERROR(Keys(Need::kWrite, put.key, {}));
    REGENT_RETURN_IF_ERROR(Lease(put.lease));
    return put.prev_kv ? Keys(Need::kRead, put.key, {}) : absl::OkStatus();
  }

  absl::Status operator()(const DeleteRangeRequest& erase) const {
    REGENT_RETURN_IF_ERROR(Keys(Need::kWrite, erase.key, erase.range_end));
    return erase.prev_kv ? Keys(Need::kRead, erase.key, erase.range_end) : absl::OkStatus();
  }

  // Both branches count, so that the decision reveals nothing about the compared keys.
  absl::Status operator()(const TxnRequest& txn) const {
    for (const Compare& compare : txn.compare) {
      REGENT_RETURN_IF_ERROR(Keys(Need::kRead, compare.key, compare.range_end));
    }
    for (const RequestOp& operation : txn.success) REGENT_RETURN_IF_ERROR(std::visit(*this, operation));
    for (const RequestOp& operation : txn.failure) REGENT_RETURN_IF_ERROR(std::visit(*this, operation));
    return absl::OkStatus();
  }
  absl::Status operator()(const std::shared_ptr<const TxnRequest>& nested) const { return (*this)(*nested); }

  absl::Status operator()(const LeaseRevokeRequest& revoke) const { return Lease(revoke.id); }

  absl::Status operator()(const AuthRequest& change) const {
    return change.kind == AuthRequest::Kind::kLogin ? absl::OkStatus() : Authorize(state_, caller_, Need::kRoot);
  }

  template <typename OtherRequest>
  absl::Status operator()(const OtherRequest& /*request*/) const {
    return absl::OkStatus();
  }

  // The use of a lease affects all its keys.
  absl::Status Lease(LeaseId lease) const {
    if (lease.value == 0 || IsRoot(state_, caller_)) return absl::OkStatus();
    if (!checked_leases_.insert(lease.value).second) return absl::OkStatus();  // a refusal would have ended the check
    return AuthorizeEach(state_, caller_, Need::kWrite, [&](VisitKey visit) { keys_of_(lease, visit); });
  }

 private:
  absl::Status Keys(Need need, std::string_view key, std::string_view range_end) const {
    return Authorize(state_, caller_, need, key, range_end);
  }

  const AuthState& state_;
  const Identity& caller_;
  const KeysOfLease keys_of_;
  mutable std::set<int64_t> checked_leases_;  // a transaction reads the keys of each lease once
};

// A member that is behind the credentials may not know what has been revoked.
template <typename Request>
absl::Status AuthorizeLocalRead(const AuthState& state, const Identity& caller, const Request& request) {
  const auto no_keys = [](LeaseId, VisitKey) {};
  REGENT_RETURN_IF_ERROR(RequestRules(state, caller, no_keys)(request));
  const bool is_current = !state.enabled || caller.revision == 0 || caller.revision == state.revision;
  return is_current ? absl::OkStatus() : ErrAuthOldRevision();
}

}  // namespace

absl::Status Authorize(const AuthState& state, const Identity& caller, Need need, std::string_view key,
                       std::string_view range_end) {
  if (!state.enabled) return absl::OkStatus();
  if (caller.revision == 0) return ErrUserEmpty();
  if (need == Need::kUser) return absl::OkStatus();
  const User* user = state.FindUser(caller.user);
  if (need == Need::kRoot) {
    if (user == nullptr) return ErrUserNotFound();
    return user->HasRole(kRootName) ? absl::OkStatus() : ErrPermissionDenied();
  }
  if (caller.revision < state.revision) return ErrAuthOldRevision();
  if (user == nullptr) return ErrPermissionDenied();
  const KeySet& keys = need == Need::kRead ? user->readable : user->writable;
  return user->HasRole(kRootName) || keys.Covers(key, range_end) ? absl::OkStatus() : ErrPermissionDenied();
}

absl::Status AuthorizeMethod(const AuthState& state, const Identity& caller, const std::optional<MethodRule>& rule) {
  if (!rule.has_value()) return ErrPermissionDenied();
  if (rule->kind == MethodRule::Kind::kUser) return Authorize(state, caller, Need::kUser);
  return rule->kind == MethodRule::Kind::kRoot ? Authorize(state, caller, Need::kRoot) : absl::OkStatus();
}

absl::Status AuthorizeWrite(const AuthState& state, const Identity& caller, const WriteRequest& request,
                            KeysOfLease keys_of) {
  return state.enabled ? std::visit(RequestRules(state, caller, keys_of), request) : absl::OkStatus();
}

absl::Status AuthorizeRead(const AuthState& state, const Identity& caller, const TxnRequest& request) {
  return AuthorizeLocalRead(state, caller, request);
}

absl::Status AuthorizeRead(const AuthState& state, const Identity& caller, const RangeRequest& request) {
  return AuthorizeLocalRead(state, caller, request);
}

absl::Status AuthorizeWatch(const AuthState& state, const Identity& caller, std::string_view key,
                            std::string_view range_end) {
  return Authorize(state, caller, Need::kRead, key, range_end);
}

absl::Status AuthorizeRenewal(const AuthState& state, const Identity& caller, LeaseId lease, KeysOfLease keys_of) {
  REGENT_RETURN_IF_ERROR(Authorize(state, caller, Need::kUser));
  return RequestRules(state, caller, keys_of).Lease(lease);
}

absl::Status AuthorizeLeaseKeys(const AuthState& state, const Identity& caller, KeyWalk keys) {
  return IsRoot(state, caller) ? absl::OkStatus() : AuthorizeEach(state, caller, Need::kRead, keys);
}

absl::Status AuthorizeAlarm(const AuthState& state, const Identity& caller, AlarmAction action) {
  return Authorize(state, caller, action == AlarmAction::kGet ? Need::kUser : Need::kRoot);
}

absl::Status AuthorizeNames(const AuthState& state, const Identity& caller) {
  return Authorize(state, caller, Need::kRoot);
}

absl::Status AuthorizeUserGet(const AuthState& state, const Identity& caller, std::string_view user) {
  return user == caller.user ? absl::OkStatus() : Authorize(state, caller, Need::kRoot);
}

absl::Status AuthorizeRoleGet(const AuthState& state, const Identity& caller, std::string_view role) {
  const User* asking = state.FindUser(caller.user);
  return asking != nullptr && asking->HasRole(role) ? absl::OkStatus() : Authorize(state, caller, Need::kRoot);
}

}  // namespace regent::api
