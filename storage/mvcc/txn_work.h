// Limits the work of one transaction, so that a small request cannot occupy every member for minutes.
//
// The work is counted in keys, before anything is compared or written:
//   * A compare or a delete of a range counts the live keys in that range. A read of a range also counts its live keys,
//     with two exceptions: a read in key order without filters counts at most its limit, and a read with count_only
//     counts no keys.
//   * Each range also adds a fixed cost, api::kTxnRangeWork. Operations on single keys count nothing.
//   * Of the two branches of a transaction, the one with more work counts.
// The limit is api::kTxnWorkBase plus twice the live keys of the store, so any two passes over a range are allowed.
//
// The decision depends only on the request and on the set of live keys. Deleted keys and old versions slow a scan, too,
// but they cannot count: each member purges them at its own pace.
//
// These rules and numbers belong to command format 6 (storage/disk/formats.h), because all members must reach the same
// decision. Changing them needs a new format.
#pragma once

#include "absl/status/status.h"
#include "api/contract/requests.h"
#include "storage/engine/keys.h"
#include "storage/mvcc/key_counts.h"
#include "storage/mvcc/row_source.h"

namespace regent::storage {

// Whether the transaction has a compare or an operation on a range. If not, CheckWork always passes.
bool HasRanges(const api::TxnRequest& txn);

// Returns ErrTooMuchWork if `txn` exceeds the limit, or an error of RowSource::Iterate. `counts` has the numbers of
// live keys in `rows` as of `newest`, the position of the newest change.
absl::Status CheckWork(const api::TxnRequest& txn, const RowSource& rows, const CountTree& counts, Position newest);

}  // namespace regent::storage
