// Protects acknowledged writes from disks that went back in time: a restored image, or a device that lied about a sync. Raft
// alone trusts every disk. Active with healing on. E is the election timeout.
//
// Members report the newest entry that they have applied, and each stores that of all members every two seconds.
//   1. No member votes for a log that ends below such an entry. With sound disks, no such log could win. After a start, a
//      voter first waits for the reports of all members, at most 2 E. It also enters the entry's term, which ends earlier leaders.
//      A leader of that very term whose log ends below the entry steps down.
//   2. A member whose log ends before an entry that it has applied is *outdated*. It has forgotten promises, so it votes only
//      if all voters respond, and only for their best log. That ends when it has caught up with a leader. It keeps its ID:
//      if several disks go back at once, no quorum would be left to replace them.
//   3. If all members that know better are off, the others continue, and the writes are lost. A member that returns with
//      them *conflicts* with the terms in the store, or with their fingerprints. No member listens to it, so that nothing overwrites its
//      data. The leader records an incident, which raises the revision, and then tells it to keep its data aside and be replaced.
//      Often only one of two members can see their conflict, so it tells the other. Else rule 1 would keep both from leading.
//   4. A node that is no member here, such as a spare, can show a later entry with other voters (other_histories.h). Rule 1
//      holds for that entry, too, and the wait after a start includes those nodes. A member that only lags receives the entry.
//      If this member's history has passed the entry without it, or lacks it after a linearizable read, the member is
//      *overtaken*. It then neither leads, votes nor acknowledges, also after a restart, until an operator recovers the
//      cluster here or gives the data up.
//   5. With fewer than three voters, rule 1 also holds for the check-ins at a witness (server/healing/witness/check_in.h), and the wait after a
//      start includes them: up to 10 E, while the bucket answers. While the log lacks one, it is stored, and the member does not lead.
//
// Owner: the raft loop.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <vector>

#include "server/core/membership/directory.h"
#include "server/core/membership/leadership.h"
#include "server/healing/history/history_rules.h"

namespace regent::server {

class HistoryGuard {
 public:
  HistoryGuard(Replica& replica, Proposer& proposer, const Directory& directory, const Leadership& leadership);

  // Call it before the first turn of the core.
  void Start();
  // Call it at every heartbeat interval.
  void Tick();
  // Returns false if the sender conflicts, so that the positions in its report mean nothing here.
  bool OnReport(raft::NodeId from, const MemberReport& report);
  bool Admits(const raft::Message& message);
  // Whether the member may get older entries or a snapshot: a recent report of it shows no conflict.
  bool MayOverwrite(raft::NodeId member) const;
  // Fills the fields about entries, for a report to this member.
  void Describe(raft::NodeId to, ReportDetails& details) const;

  // Rule 4. `entry`: of a ConfigurationEpoch that this member is behind.
  void OnShown(raft::LogEnd entry);
  // Whether the nodes that may show one are still being asked, after the start.
  void SetAwaitsTestimonies(bool awaits) { awaits_testimonies_ = awaits; }
  bool is_overtaken() const { return is_overtaken_.load(); }  // from any thread
  // It is overtaken, or finds no leader that has the entry.
  bool is_held_back() const { return is_overtaken() || (shown_ != raft::LogEnd{} && replica_.driver.leader() == 0); }
  // The entries of the log's last term, if this member has no leader, is not overtaken, and all voters took part in that term. If one
  // was missing, the others may have come from old images, and a later history may have other entries with the same term and index.
  std::optional<TermSpan> FindSharedLogEnd() const;

  // Rule 5. `newest`: of the members' check-ins; it also ends the wait for them.
  void OnCheckIns(raft::LogEnd newest);
  void AwaitCheckIns();           // call it before Start
  bool lacks_checked_in() const;  // its log ends below a check-in

  bool active() const;  // from any thread
  bool awaits_reports() const { return awaits_reports_; }
  raft::LogEnd newest_applied() const;  // by any member

 private:
  struct Peer {
    raft::LogEnd applied;
    raft::Index seen_here;  // it knows that this member has applied the entry, which the log lacked; 0: none
    std::optional<MonotonicTime> heard;
    raft::LogEnd log;
    raft::NodeId leader;
    std::optional<raft::LogEnd> conflict;       // its applied entry, if that conflicts
    bool is_found_here = false;                 // the conflict, which the peer may also have told
    std::optional<raft::Term> contradicted_in;  // it has led this term with other entries than are committed here
  };

  bool ConflictsHere(raft::LogEnd entry) const;
  bool IsHeard(const Peer& peer) const;
  bool IsOutdated() const;
  raft::LogEnd CheckedIn() const;
  void FindConflict(Peer& peer, const ReportDetails& details) const;
  void EnterTermOf(raft::LogEnd applied);
  void Forget();
  void CheckShown();
  void GiveWay();
  void UpdateFloor();
  void ReportLoss();
  void Save();

  Replica& replica_;
  Proposer& proposer_;
  const Directory& directory_;
  const Leadership& leadership_;
  const raft::NodeId self_;
  std::map<raft::NodeId, Peer> peers_;  // also this member
  bool awaits_reports_;
  MonotonicTime started_;
  MonotonicTime save_at_;
  bool awaits_testimonies_ = false;
  raft::LogEnd shown_;  // zero: this member has all entries that were shown to it
  raft::LogEnd checked_in_;
  bool awaits_check_ins_ = false;
  bool is_reading_ = false;
  std::atomic<bool> is_overtaken_{false};
  bool reporting_ = false;
  bool has_given_up_ = false;
};

}  // namespace regent::server
