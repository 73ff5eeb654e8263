// Decides when a follower suspects that its leader has failed, long before the election timeout (E) if the network is quiet.
//
// The limit is twice the longest gap between two messages of a leader in the last hour. It is at most E, and at least three
// heartbeat intervals, 0.3 E and 300 ms. For the first 10 E in which this process follows leaders, it is E.
//
// A suspect that speaks again within 2 E was alive. Its silence then counts as a gap, which at least doubles the limit. A longer
// silence is a failure, and says nothing about the network.
//
// Owner: the raft loop. `now` never falls and does not include the time when this process slept.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "raft/types.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

class LeaderSilence {
 public:
  LeaderSilence(Duration heartbeat_interval, Duration election_timeout);

  // Call it for every message. `leader`: whom this member follows after it; kNobody if it leads or has no leader.
  void OnMessage(raft::NodeId from, raft::NodeId leader, MonotonicTime now);
  // The member's connection has closed, so its silence is no gap.
  void Forget(raft::NodeId member);

  // The time that `leader` has left to speak, perhaps negative. nullopt: only the election timeout applies.
  std::optional<Duration> TimeLeft(raft::NodeId leader, MonotonicTime now) const;
  // The time has run out. TimeLeft is nullopt until a leader speaks.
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
  Heard leader_, suspect_;  // `from` may be kNobody
  Duration observed_{0};    // the sum of all gaps
  std::array<Period, 7> periods_{};
};

}  // namespace regent::server
