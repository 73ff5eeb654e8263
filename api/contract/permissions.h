// Decides what a caller may do. All functions are pure, and all of them end in Authorize. The state machine calls them
// for writes, so every member decides the same; the services call them for everything else.
//
// While authentication is disabled, everything is permitted. The errors and their order are etcd's.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/contract/auth_state.h"
#include "api/contract/methods.h"
#include "api/contract/requests.h"

namespace regent::api {

enum class Need : uint8_t {
  kUser,   // any credentials
  kRoot,   // the role root
  kRead,   // of all keys in a range
  kWrite,  // likewise
};

// Errors: ErrUserEmpty without credentials; ErrPermissionDenied. For kRoot also ErrUserNotFound. For keys also
// ErrAuthOldRevision if users or roles have changed since the credentials were checked.
absl::Status Authorize(const AuthState& state, const Identity& caller, Need need, std::string_view key = {},
                       std::string_view range_end = {});

// A method without a rule is refused, even to root.
absl::Status AuthorizeMethod(const AuthState& state, const Identity& caller, const std::optional<MethodRule>& rule);

// The keys of a lease may not fit into memory, so they are visited one by one, until the visitor returns false.
using VisitKey = absl::FunctionRef<bool(std::string_view key)>;
using KeyWalk = absl::FunctionRef<void(VisitKey)>;
using KeysOfLease = absl::FunctionRef<void(LeaseId, VisitKey)>;  // none for an unknown lease

// For a command in the log. Requests that the members also make themselves, such as compactions, pass: their methods
// have a rule.
absl::Status AuthorizeWrite(const AuthState& state, const Identity& caller, const WriteRequest& request,
                            KeysOfLease keys_of);

// REQUIRES: the transaction only reads.
absl::Status AuthorizeRead(const AuthState& state, const Identity& caller, const TxnRequest& request);
absl::Status AuthorizeRead(const AuthState& state, const Identity& caller, const RangeRequest& request);
absl::Status AuthorizeWatch(const AuthState& state, const Identity& caller, std::string_view key,
                            std::string_view range_end);

absl::Status AuthorizeRenewal(const AuthState& state, const Identity& caller, LeaseId lease, KeysOfLease keys_of);
// For a list of a lease's keys, and for the list of leases.
absl::Status AuthorizeLeaseKeys(const AuthState& state, const Identity& caller, KeyWalk keys);

absl::Status AuthorizeAlarm(const AuthState& state, const Identity& caller, AlarmAction action);
absl::Status AuthorizeNames(const AuthState& state, const Identity& caller);  // the lists of users and roles
absl::Status AuthorizeUserGet(const AuthState& state, const Identity& caller, std::string_view user);
absl::Status AuthorizeRoleGet(const AuthState& state, const Identity& caller, std::string_view role);

}  // namespace regent::api
