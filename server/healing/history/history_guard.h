// Protects acknowledged writes from disks that went back in time: an *old image* (a disk restored from an earlier
// snapshot), or a device that lied about a sync. Raft trusts every disk, so a voter that has forgotten entries could
// help to elect a leader without them. The guard is active while self-healing is on. E is the election timeout, and a
// *history* is a sequence of committed entries.
//
// In their periodic health reports, members name the newest entry that they have applied. Each member saves these
// entries of all members to disk every two seconds. An applied entry is committed, so every rightful leader has it.
//
//   1. The newest of these entries is the *floor*: no member votes for a log that ends below it. With sound disks, no
//      such log could win. After a start, a voter first waits for the reports of all members, at most 2 E. A member
//      also advances to the floor's term, which deposes earlier leaders. A leader of that very term steps down if its
//      log ends below the floor.
//   2. A member whose log ends before an entry that it has itself applied is *outdated*. It has forgotten its votes and
//      acknowledgements. So until it has caught up with a leader, it votes only if all voters respond, and only for a
//      log that is as up to date as each of theirs. The member keeps its ID: if several disks went back at once, no
//      quorum would be left to replace them.
//   3. If all members that know of the newer entries are down, the others continue, and those writes are lost. A member
//      that returns with the writes *conflicts*: its applied entry contradicts the terms in the others' stores, or the
//      checksums (fingerprints) of those terms. No member accepts its Raft messages, so that nothing overwrites its
//      data. The leader records an incident for operators. That also raises the store's revision by a billion, so that
//      later writes do not reuse revisions that clients saw for the lost ones. The leader then tells the member to move
//      its data aside and be replaced. Often only one of two members can see their conflict, so it tells the other.
//      Otherwise, rule 1 would keep both from leading.
//   4. A node that is not a member here, such as a spare (a node without data), can *show* this member a later
//      configuration entry with other voters (other_histories.h). That entry raises the floor, too, so the wait after a
//      start includes the answers of such nodes. A member that only lags will receive the entry. But if this member's
//      history has passed the entry's position without it, or lacks it after a linearizable read, there is a split
//      brain, and this member is *overtaken*. It then neither leads, votes nor acknowledges, also after a restart,
//      until an operator runs `regent recover` here or gives the data up.
//   5. A cluster can have a *witness*, a bucket that breaks the tie between two voters. Each member writes its newest
//      applied entry there as a *check-in* (server/healing/witness/check_in.h), which is readable while that member is
//      off. With fewer than three voters, the check-ins raise the floor, too, and the wait after a start includes them,
//      for 60 E if the bucket answers at all, and otherwise for 10 E. While the log ends below a check-in, that check-in is saved to disk, and
//      the member does not lead.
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

  // Loads the saved entries. Call it before the Raft core first runs.
  void Start();
  // Call it at every heartbeat interval.
  void Tick();
  // Call it for each health report. Returns false if the sender conflicts, so that the log positions in its report mean
  // nothing here.
  bool OnReport(raft::NodeId from, const MemberReport& report);
  // Whether the Raft core may receive this message. Call it for every message, and drop the message if not.
  bool Admits(const raft::Message& message);
  // Whether the member may be sent older entries or a snapshot, which could overwrite its data. That needs a recent
  // report from the member that shows no conflict.
  bool MayOverwrite(raft::NodeId member) const;
  // Fills the guard's fields in a health report that will be sent to the member `to`.
  void Describe(raft::NodeId to, ReportDetails& details) const;

  // Rule 4: call it when another node has shown `entry`, a configuration entry that is later than this member's and has
  // other voters. Raises the floor to `entry`, and checks whether this member is overtaken.
  void OnShown(raft::LogEnd entry);
  // Rule 4: set it to true while the other nodes are being asked for their history after the start.
  // The wait of rule 1 then includes their answers.
  void SetAwaitsHistorySummaries(bool awaits) { awaits_history_summaries_ = awaits; }
  bool is_overtaken() const { return is_overtaken_.load(); }  // from any thread
  // Whether this member is overtaken, or has been shown an entry and finds no leader that has the entry.
  bool is_held_back() const { return is_overtaken() || (shown_ != raft::LogEnd{} && replica_.driver.leader() == 0); }
  // Returns the last term of this member's log, with the first and the last index of that term's entries. Call it to
  // ask another node whether its later history contains these entries; if so, this member can give up its data and join
  // that history without losing a write. Returns nullopt if this member has a leader or is overtaken. Also returns
  // nullopt unless every voter is known to have applied an entry of that term. If a voter was missing, the others may
  // have been old images, and the later history may have different entries with the same term and index.
  std::optional<TermSpan> FindSharedLogEnd() const;

  // Rule 5: `newest` is the newest entry in the members' check-ins. The call also ends the wait for the check-ins.
  void OnCheckIns(raft::LogEnd newest);
  void AwaitCheckIns();           // makes the wait after the start include the check-ins; call it before Start
  bool lacks_checked_in() const;  // whether this member's log ends below a check-in

  bool active() const;                                     // whether self-healing is on; from any thread
  bool awaits_reports() const { return awaits_reports_; }  // the wait after the start is not over
  raft::LogEnd newest_applied() const;                     // the newest entry that any member is known to have applied

 private:
  struct Peer {
    raft::LogEnd applied;
    // An entry that the peer knows this member to have applied, but that this member's log lacked (rule 2); 0: none.
    raft::Index seen_here;
    std::optional<MonotonicTime> heard;
    raft::LogEnd log;
    raft::NodeId leader;
    std::optional<raft::LogEnd> conflict;       // the peer's applied entry, if that conflicts
    bool is_found_here = false;                 // this member has found the conflict, and was not only told of it
    std::optional<raft::Term> contradicted_in;  // the peer has led this term with entries that differ from ours
  };

  bool ConflictsHere(raft::LogEnd entry) const;
  bool IsHeard(const Peer& peer) const;
  bool IsOutdated() const;
  raft::LogEnd CheckedIn() const;
  void FindConflict(Peer& peer, const ReportDetails& details) const;
  void Contradicted();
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
  bool awaits_history_summaries_ = false;
  raft::LogEnd shown_;  // zero: this member has all entries that were shown to it
  raft::LogEnd checked_in_;
  bool awaits_check_ins_ = false;
  bool is_reading_ = false;
  std::atomic<bool> is_overtaken_{false};
  bool reporting_ = false;
  bool has_given_up_ = false;
};

}  // namespace regent::server
