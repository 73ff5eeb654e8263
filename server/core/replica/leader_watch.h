// Shortens a failover: a follower starts an election before the election timeout when the leader's connection has
// closed, or when the leader has been silent for unusually long (leader_silence.h).
//
// All followers notice the loss at the same moment, but only one should campaign. So each follower is willing to vote
// for a candidate at once, but campaigns only after a random delay within one heartbeat interval. If only a minority
// suspects the leader, nothing changes, because the other members ignore its pre-votes. The correctness of reads and
// leases does not depend on time, so even a needless election is safe.
//
// Owner: the raft loop.
#pragma once

#include <cstdint>
#include <functional>

#include "raft/core.h"
#include "server/base/runtime/awake_clock.h"
#include "server/base/runtime/random.h"
#include "server/core/replica/leader_silence.h"
#include "server/core/replica/node_options.h"

namespace regent::server {

class LeaderWatch {
 public:
  // This class calls `give_up` after the random delay. It must tell the Raft core that its leader is gone, and let the
  // core campaign.
  LeaderWatch(const NodeSeams& seams, const NodeOptions& options, raft::Core& core, std::function<void()> give_up);

  // Call it after the core has processed a Raft message.
  void AfterMessage(raft::NodeId from);
  // Call it for each periodic health report of a member. A report can reveal a false alarm: a suspected leader that was
  // only slow may learn of its successor first, and then sends the other followers nothing but reports.
  void AfterReport(raft::NodeId from);
  // Call it when the connection of `peer` has closed.
  void OnClosed(raft::NodeId peer);
  // Call it at every heartbeat interval.
  void Tick();

 private:
  enum class Cause : uint8_t { kClosed, kSilent };

  // The leader, if this member follows one.
  raft::NodeId Followed() const { return core_.leader() == core_.id() ? raft::kNobody : core_.leader(); }
  void Check(bool may_wait);
  void Suspect(Cause cause);

  Loop& loop_;
  const NodeOptions& options_;
  raft::Core& core_;
  const std::function<void()> give_up_;
  Random random_;
  AwakeClock clock_;
  LeaderSilence silence_;
};

}  // namespace regent::server
