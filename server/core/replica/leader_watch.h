// Starts an election before the election timeout, when the leader's connection has closed or the leader is silent for unusually
// long (leader_silence.h).
//
// The followers notice the loss at the same moment, but only one should campaign. So each listens to candidates at once, and
// campaigns after a random part of a heartbeat interval. A false alarm of a minority changes nothing, because the others ignore
// its pre-vote. No read or lease depends on time, so even a needless election is safe.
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
  // `give_up` tells the core that its leader is gone, and lets it campaign.
  LeaderWatch(const NodeSeams& seams, const NodeOptions& options, raft::Core& core, std::function<void()> give_up);

  void AfterMessage(raft::NodeId from);
  // A leader that was only slow may learn of its successor first, and then sends the other followers nothing else.
  void AfterReport(raft::NodeId from);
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
