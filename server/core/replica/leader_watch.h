// Shortens a failover: a follower starts an election before the election timeout when the leader's connection has
// closed, or when the leader has been silent for unusually long.
//
// All followers notice the loss at the same moment, but only one should campaign. So each follower is willing to vote
// for a candidate at once, but campaigns only after a random delay within one heartbeat interval. If only a minority
// suspects the leader, nothing changes, because the other members ignore its pre-votes. The correctness of reads and
// leases does not depend on time, so even a needless election is safe.
//
// Owner: the raft loop.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>

#include "raft/core.h"
#include "raft/types.h"
#include "server/base/runtime/awake_clock.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/random.h"
#include "server/core/replica/node_options.h"

namespace regent::server {

// An adaptive failure detector for the leader. Raft's election timeout (E) must suit the worst network, so it makes a
// failover slow. This class learns how long the leader is usually silent, and lets a follower *suspect* a failure long
// before E if the network is steady. LeaderWatch acts on the suspicion.
//
// A follower suspects its leader when the leader's silence exceeds a *limit*: twice the longest gap between two
// messages of a leader in the last hour. The limit is raised to the largest of three heartbeat intervals, 0.3 E and
// 300 ms, and is then capped at E. Until this process has observed leaders for 10 E, the limit is E.
//
// If a suspected leader sends a message after a silence of less than 2 E, the alarm was false. That silence then counts
// as a gap, which at least doubles the limit. A silence of 2 E or more is a real failure, and does not change the
// limit.
//
// Owner: the raft loop. `now` never falls and does not include the time when this process slept.
class LeaderSilence {
 public:
  LeaderSilence(Duration heartbeat_interval, Duration election_timeout);

  // Call it for every received message. `leader` is the member that this member follows after the message; kNobody if
  // this member leads or has no leader.
  void OnMessage(raft::NodeId from, raft::NodeId leader, MonotonicTime now);
  // Call it when the connection of `member` has closed. The silence that follows does not count as a gap.
  void Forget(raft::NodeId member);

  // The time until `leader` exceeds the limit; negative if it already has. nullopt: only the election timeout applies.
  std::optional<Duration> TimeLeft(raft::NodeId leader, MonotonicTime now) const;
  // Call it when TimeLeft has run out. TimeLeft then returns nullopt until the next message of a leader.
  void Suspect();

  Duration Limit(MonotonicTime now) const;

 private:
  struct Heard {
    raft::NodeId from;
    MonotonicTime at;
  };
  struct Period {
    int64_t number = 0;
    Duration longest_gap{0};
  };

  void AddGap(Duration gap, MonotonicTime now);

  const Duration election_timeout_;
  const Duration limit_min_;
  Heard leader_, suspect_;           // the last message of each; `from` may be kNobody
  Duration observed_{0};             // the sum of all gaps
  std::array<Period, 7> periods_{};  // a ring of ten-minute periods
};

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
