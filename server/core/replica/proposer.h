// Turns requests into proposals. Each proposal gets a sequence number that this member has never used before; when its
// entry is applied, the number leads to the caller. The numbers of a process begin at a random place, so that proposals
// from before a restart are never taken for new ones.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/base/runtime/random.h"
#include "server/core/replica/replica.h"

namespace regent::server {

class Proposer {
 public:
  Proposer(Replica& replica, uint64_t seed) : replica_(replica), random_(seed), next_sequence_(random_.Next() << 24) {}

  // A client's request. From any thread. It outlasts a change of leader (proposals.h), unless it changes the members.
  RaftDriver::Request ForClient(api::WriteRequest body, MonotonicTime deadline, api::Done<api::WriteResult> done,
                                api::Identity caller = {});
  // Writes of clients that never take effect as they were sent. On the raft loop.
  void ProposeAgain(std::vector<Proposal> proposals);

  // Proposes something that this member itself wants. It fails at a change of leader. `leader_term`: as in Command. On
  // the raft loop; `done` runs on it, later.
  void ProposeOwn(api::WriteRequest body, uint64_t leader_term, absl::AnyInvocable<void(absl::Status)> done);

  Random& random() { return random_; }  // owned by the raft loop once the node runs

 private:
  RaftDriver::Request Make(api::WriteRequest body, uint64_t leader_term, MonotonicTime deadline,
                           api::Done<api::WriteResult> done, api::Identity caller);
  uint64_t NextSequence() { return next_sequence_.fetch_add(1, std::memory_order_relaxed); }

  Replica& replica_;
  Random random_;
  std::atomic<uint64_t> next_sequence_;
};

}  // namespace regent::server
