// Turns requests into proposals. Each proposal gets a sequence number that this member has never used before; when its
// entry is applied, the number leads to the caller. The numbers of a process begin at a random place, so that proposals
// from before a restart are never taken for new ones.
#pragma once

#include <atomic>
#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "server/replica/replica.h"
#include "server/runtime/random.h"

namespace regent::server {

class Proposer {
 public:
  Proposer(Replica& replica, uint64_t seed) : replica_(replica), random_(seed), next_sequence_(random_.Next() << 24) {}

  // From any thread. `leader_term`: as Command::leader_term.
  RaftDriver::Request Make(api::WriteRequest body, uint64_t leader_term, MonotonicTime deadline,
                           api::Done<api::WriteResult> done, api::Identity caller = {});

  // Proposes something that this member itself wants. On the raft loop; `done` runs on it, later.
  void ProposeOwn(api::WriteRequest body, uint64_t leader_term, absl::AnyInvocable<void(absl::Status)> done);

  Random& random() { return random_; }  // owned by the raft loop once the node runs

 private:
  Replica& replica_;
  Random random_;
  std::atomic<uint64_t> next_sequence_;
};

}  // namespace regent::server
