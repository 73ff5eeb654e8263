// Decides whether this member's disk holds up its clients, although the other voters could serve them at once. It is *slow* if
//   * one write of the log has lasted for a second, and the others have committed entries that this member has not stored, or
//   * for 3 seconds, and at least 3 times, every write has taken at least 100 ms (StepTimes::SlowSeries),
// and if a quorum of the others is at least four times as fast. Disks that are all slow together change nothing.
//
// A leader with a slow disk hands over. The member's calls should go to other members until its disk has not been slow for 30
// seconds and it is able (member_reports.h).
//
// Owner: the raft loop.
#pragma once

#include <chrono>
#include <functional>
#include <optional>

#include "raft/types.h"
#include "server/members/member_reports.h"
#include "server/replica/replica.h"

namespace regent::server {

struct DiskFacts {
  raft::Configuration configuration;
  Duration writing_for{0};  // the write that is under way
  bool lacks_committed = false;
  std::optional<StepTimes::SlowSeries> series;
  // Of another member, as MemberReport::step. nullopt: it is not able, or it is this one.
  std::function<std::optional<std::chrono::microseconds>(raft::NodeId)> step_of;
};

bool IsDiskSlow(const DiskFacts& facts, MonotonicTime now);

class SlowDisk {
 public:
  SlowDisk(Replica& replica, const MemberReports& reports) : replica_(replica), reports_(reports) {}

  // Call it at every heartbeat interval. Reports changes to NodeOptions::on_slow_disk.
  void Tick();
  bool holds_up_clients() const { return slow_at_.has_value(); }
  bool is_slow_now() const { return is_slow_now_; }

 private:
  bool Measure(MonotonicTime now) const;
  void Announce() const;
  void HandOver(MonotonicTime now);

  Replica& replica_;
  const MemberReports& reports_;
  std::optional<MonotonicTime> slow_at_;  // the last time
  bool is_slow_now_ = false;
  MonotonicTime hand_over_at_;  // not earlier
};

}  // namespace regent::server
