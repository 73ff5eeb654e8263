// Makes forwarded writes take effect exactly once. A node that forwards a client's write to a member may lose the
// answer, and must not simply retry, because the write may have been applied. So each write carries an idempotency key,
// its *name*, and every member keeps the results of the latest named writes in this class.
//
//   1. The forwarding node names the write (api::WriteName) with a random ID and with `born`, a log index that was
//      applied before the write was sent. The node sends each name only once, and the name goes into the log.
//   2. If the answer is lost, the node asks any member for the outcome. That member first commits a log entry that
//      raises the *write fence*, a log index, above `born`. The state machine refuses every write whose `born` is below
//      the fence, so the write now either has been applied, or never will be.
//   3. The member looks the name up with Find. If the write has not run, the forwarding node sends it again under a new
//      name.
//
// Only the fence is replicated; the results are in memory. A member that may have missed the write's entry, or has
// evicted its result, cannot tell the outcome.
//
// Owner: the apply loop.
#pragma once

#include <cstdint>
#include <deque>

#include "absl/container/flat_hash_map.h"
#include "storage/state/state_machine.h"

namespace regent::server {

class NamedWrites {
 public:
  // Beyond `bytes_max`, the oldest results are evicted. `applied` is the store's applied index at the start.
  NamedWrites(size_t bytes_max, uint64_t applied) : bytes_max_(bytes_max), complete_after_(applied) {}

  // Keeps the result of an applied write, unless the write has failed without an effect.
  // REQUIRES: the write has a name, and follows the earlier ones in the log.
  void Add(const storage::Answer& answer);
  // Call it when a snapshot has advanced the store to `applied`, so that this member has missed the results up to
  // there.
  void OnSkipped(uint64_t applied) { complete_after_ = applied; }

  // Returns the result of the write. Errors: ErrWriteNotRun if the write had no effect; ErrNoSpace or
  // ErrResponseDropped as the write's own result; NotFound if this member cannot tell.
  // REQUIRES: the write fence is above `name.born`.
  absl::StatusOr<api::WriteResult> Find(const api::WriteName& name) const;

 private:
  struct Kept {
    uint64_t id = 0, index = 0;
    size_t bytes = 0;
  };

  const size_t bytes_max_;
  uint64_t complete_after_;  // a log index; all later writes with an effect are kept
  std::deque<Kept> order_;
  absl::flat_hash_map<uint64_t, absl::StatusOr<api::WriteResult>> results_;
  size_t bytes_ = 0;
};

}  // namespace regent::server
