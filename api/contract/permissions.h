// Authorization: decides whether a caller may make a request, given the users and roles in an AuthState. Each function
// returns OK or the error for the client. The errors and their order are etcd's. While authentication is disabled,
// everything is permitted.
//
// All functions are pure, and build on Authorize. The state machine calls them for writes, so that every member reaches
// the same decision. The services call them for all other requests.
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
  kUser,   // the credentials of any user
  kRoot,   // the role root
  kRead,   // permission to read all keys of a range
  kWrite,  // permission to write all keys of a range
};

// Checks one need. `key` and `range_end` matter only for kRead and kWrite.
// Errors: ErrUserEmpty without credentials; ErrPermissionDenied. For kRoot also ErrUserNotFound. For kRead and kWrite
// also ErrAuthOldRevision if users or roles have changed since the credentials were checked.
absl::Status Authorize(const AuthState& state, const Identity& caller, Need need, std::string_view key = {},
                       std::string_view range_end = {});

// Checks the rule of a gRPC method (methods.h). A method without a rule is refused, even to root.
absl::Status AuthorizeMethod(const AuthState& state, const Identity& caller, const std::optional<MethodRule>& rule);

// Using a lease needs a permission for all keys that are attached to it. These keys may not fit into memory, so a
// KeyWalk or KeysOfLease passes them to a visitor one by one, until the visitor returns false.
using VisitKey = absl::FunctionRef<bool(std::string_view key)>;
using KeyWalk = absl::FunctionRef<void(VisitKey)>;
using KeysOfLease = absl::FunctionRef<void(LeaseId, VisitKey)>;  // visits no key for an unknown lease

// Checks a write when it is applied from the log. Requests that members also make by themselves, such as compactions,
// always pass here; for clients, AuthorizeMethod has checked them before.
absl::Status AuthorizeWrite(const AuthState& state, const Identity& caller, const WriteRequest& request,
                            KeysOfLease keys_of);

// Check a read. REQUIRES: the transaction only reads.
absl::Status AuthorizeRead(const AuthState& state, const Identity& caller, const TxnRequest& request);
absl::Status AuthorizeRead(const AuthState& state, const Identity& caller, const RangeRequest& request);
absl::Status AuthorizeWatch(const AuthState& state, const Identity& caller, std::string_view key,
                            std::string_view range_end);

// Renewing a lease needs permission to write all its keys.
absl::Status AuthorizeRenewal(const AuthState& state, const Identity& caller, LeaseId lease, KeysOfLease keys_of);
// Listing the keys of a lease, or listing the leases, needs permission to read all of `keys`.
absl::Status AuthorizeLeaseKeys(const AuthState& state, const Identity& caller, KeyWalk keys);

// Any user may list the alarms; changing them needs the role root.
absl::Status AuthorizeAlarm(const AuthState& state, const Identity& caller, AlarmAction action);
// Listing the users or the roles needs the role root.
absl::Status AuthorizeNames(const AuthState& state, const Identity& caller);
// Users may read their own record and their own roles. Reading other users or roles needs the role root.
absl::Status AuthorizeUserGet(const AuthState& state, const Identity& caller, std::string_view user);
absl::Status AuthorizeRoleGet(const AuthState& state, const Identity& caller, std::string_view role);

}  // namespace regent::api
