// Reacts to gray failures of this member: a slow disk or a broken network link. Heartbeats continue despite such a
// failure, so Raft alone would change nothing. This class gathers the facts, and lets progress_rules.h diagnose an
// *ailment*, such as *slow* (much slower than the other voters) or *stalled* (hanging while they work). It then moves
// the leadership and the clients' calls away. E is the election timeout.
//
//   * A leader that is slow or stalled transfers its leadership ("hands over"). With self-healing on, a leader also
//     hands over when one of its links has been broken for 3 E.
//   * If a voter has lost its connection to the leader, its clients should not have to wait for 3 E. So a third voter
//     that hears both of them offers to lead. The leader accepts if it has just lost its connection to a voter. A link
//     that is merely slow keeps its connection, and causes no hand-over.
//   * A member is in a *triangle* if it reaches two others that reach each other (IsInTriangle). Three voters can
//     survive a failure only under such a leader. So with three voters, a leader outside any triangle hands over to a
//     voter inside one, and a broken link never moves the leadership from inside to outside. Other causes, such as an
//     election, can move it back, so this hand-over is repeated, with an exponential back-off.
//   * A slow or stalled member *holds up clients*, so their calls should be forwarded to other members. That lasts
//     until the member has been neither slow nor stalled for 30 seconds, and is healthy ("able" in member_reports.h).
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
  // Call it when the voter `from` has offered to lead. REQUIRES: self-healing is on.
  void OnOffer(raft::NodeId from);

  bool holds_up_clients() const { return slow_at_.has_value(); }
  bool is_slow_now() const { return ailment() == Ailment::kSlow || ailment() == Ailment::kStalled; }
  // The links between any two members that have been broken for at least 3 E.
  const std::set<MemberLink>& broken_links() const { return links_.now; }
  // This class's part of the health report that this member sends to the others.
  ReportProgress Describe() const;
  // The latest diagnosis; also kStalled while the raft loop itself has not ticked for 3 E. From any thread.
  Ailment ailment() const;
  // Whether the link between this member and its leader has been broken for 1.5 s. This member's clients then suffer,
  // whichever end is to blame. From any thread.
  bool has_broken_link_to_leader() const { return has_broken_link_to_leader_.load(); }

 private:
  struct Breakage {
    std::optional<MonotonicTime> since;       // when the link broke; nullopt: the link works at the moment
    std::optional<MonotonicTime> counted_at;  // the last time at which it had been broken for 3 E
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
  std::optional<MonotonicTime> slow_at_;  // when this member was last slow or stalled; set while it holds up clients
  MonotonicTime hand_over_at_;            // the earliest time for the next hand-over
  // The earliest times for the next hand-over for an offer and for a triangle. These rest on less evidence, so the
  // leadership could circle without a pause.
  MonotonicTime offers_count_at_, triangles_count_at_;
  Duration triangle_back_off_{0};
};

}  // namespace regent::server
