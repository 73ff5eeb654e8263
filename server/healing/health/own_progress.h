// Gathers the facts for progress_rules.h, and acts on its evaluation of this member. E is the election timeout.
//
//   * A leader that is slow or stalled hands over. With healing on, so does one with a link that has been broken for 3 E.
//   * The clients of a follower that has lost the leader cannot wait that long. So a voter that hears both offers to lead, and the
//     leader accepts if it has just lost its connection to a voter. A thin link keeps its connection, and moves nothing.
//   * With three voters, a leader that is in no triangle (IsInTriangle) hands over to a voter that is in one. No hand-over for a link
//     goes the other way. Other causes can bring the leadership back, so the leader tries again, with an exponential back-off.
//   * The calls of a slow or stalled member should go to others, until it has been neither for 30 seconds and is able
//     (member_reports.h).
//
// Owner: the raft loop.
#pragma once

#include <atomic>
#include <map>
#include <optional>

#include "server/core/replica/replica.h"
#include "server/healing/health/member_reports.h"
#include "server/healing/health/progress_rules.h"
#include "server/healing/health/store_waits.h"

namespace regent::server {

class OwnProgress {
 public:
  OwnProgress(Replica& replica, const MemberReports& reports);

  // Call it at every heartbeat interval. Reports changes of holds_up_clients to NodeOptions::on_slow_disk.
  void Tick(bool is_healing);
  void OnOffer(raft::NodeId from);  // REQUIRES: healing is on

  bool holds_up_clients() const { return slow_at_.has_value(); }
  bool is_slow_now() const { return ailment() == Ailment::kSlow || ailment() == Ailment::kStalled; }
  const std::set<MemberLink>& broken_links() const { return links_.now; }
  ReportProgress Describe() const;
  // From any thread. Also stalled while the raft loop itself has not ticked for 3 E.
  Ailment ailment() const;
  // From any thread. Its clients suffer from that, whichever end is to blame.
  bool has_broken_link_to_leader() const { return has_broken_link_to_leader_.load(); }

 private:
  struct Breakage {
    std::optional<MonotonicTime> since;  // nullopt: it works at the moment
    std::optional<MonotonicTime> counted_at;
  };

  void WatchLinks(MonotonicTime now);
  ProgressFacts Gather() const;
  void Announce() const;
  void HandOver(MonotonicTime now, bool is_healing);
  void HandOverForLink(raft::NodeId successor);
  bool HasTriangle(raft::NodeId leader) const;
  void Offer(MonotonicTime now);

  Replica& replica_;
  const MemberReports& reports_;
  const MonotonicTime started_;
  StoreWaits store_{replica_};
  std::map<MemberLink, Breakage> breakages_;
  BrokenLinks links_;
  std::atomic<Ailment> ailment_{Ailment::kNone};
  std::atomic<bool> has_broken_link_to_leader_{false};
  std::atomic<MonotonicTime> ticked_at_;
  std::optional<MonotonicTime> slow_at_;  // the last time
  MonotonicTime hand_over_at_;            // not earlier
  // These hand-overs rest on less evidence, so the leadership could circle without a pause:
  MonotonicTime offers_count_at_, triangles_count_at_;
  Duration triangle_back_off_{0};
};

}  // namespace regent::server
