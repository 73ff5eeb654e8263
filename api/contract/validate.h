// Validation that needs only the request itself, in etcd's order and with etcd's errors. The member that receives a
// request calls it before proposing; apply relies on it. Pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/requests.h"

namespace regent::api {

absl::Status Validate(const RangeRequest& request);
absl::Status Validate(const PutRequest& request);
absl::Status Validate(const DeleteRangeRequest& request);
absl::Status Validate(const AlarmRequest& request);

// `ops_max` limits the longest of the three lists. A nested transaction may use what its parent's longest list leaves.
//
// ErrDuplicateKey, checked for each branch separately:
//   * Two puts of the same key, including puts in nested transactions. The two branches of one nested transaction may
//     both put a key, because only one of them is executed.
//   * A put of a key that is covered by a delete on the same level or in an earlier nested transaction, wherever the
//     put is.
// Two quirks are etcd's: a delete with range_end "\0" (all keys >= key) conflicts with nothing, and a delete in a later
// nested transaction does not conflict with puts in an earlier one. Apply must execute such requests in order.
absl::Status Validate(const TxnRequest& request, size_t ops_max);

// True if the transaction contains only ranges on its top level, or nothing: it changes nothing and skips the log.
bool IsReadOnly(const TxnRequest& request);
// True if both branches contain only serializable ranges.
bool IsSerializable(const TxnRequest& request);

// The cancel_reason if a watch cannot be created with these arguments, otherwise "". `key` must not be empty.
std::string WatchRefusal(std::string_view key, std::string_view range_end, Revision start_revision);

// Checks that the cluster could be downgraded to `version`, such as "3.6" or "3.6.1". The patch number is ignored.
absl::Status CheckDowngradeTarget(std::string_view version);

}  // namespace regent::api
