// The results of the latest forwarded writes, so that any member can tell what has become of one whose answer was lost.
//
//   1. The forwarding node names the write: a random ID, and a log index that was applied before it was sent (api::WriteName).
//      It sends each name once, and the name goes into the log.
//   2. After a loss, it asks any member. That one raises the *write fence* above the index, through the log. The state machine
//      refuses all writes that were born before the fence, so the write is now either applied, or never will be.
//   3. The member looks here. Without a result, the forwarding node sends the write again under a new name.
//
// Only the fence is replicated. A member that may have missed the write's entry, or has dropped its result, cannot tell.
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
  NamedWrites(size_t bytes_max, uint64_t applied) : bytes_max_(bytes_max), complete_after_(applied) {}

  // REQUIRES: it has a name, and follows the earlier ones in the log.
  void Add(const storage::Answer& answer);
  void OnSkipped(uint64_t applied) { complete_after_ = applied; }

  // Errors: ErrWriteNotRun; ErrNoSpace or ErrResponseDropped as the write's own result; NotFound if it cannot tell.
  // REQUIRES: the fence is above the name.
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
