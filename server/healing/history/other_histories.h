// Detects a split brain: the cluster has a second *history*, or sequence of committed entries. That happens when old
// disks return after their votes have moved to other nodes, or when an operator has recovered (`regent recover`) or
// restored the cluster elsewhere.
//
// The members of one history may know no member of the other. So a member exchanges a *history summary*, a statement of its
// history, with every node that it knows and that does not currently work with it, including spares (nodes without
// data). server/app/history_inquiry.h does the asking, and this class acts on the history summaries. To *report* a node is to
// show it in the status for operators. E is the election timeout.
//
//   The other node                                          This member
//   has a later history with other voters                   tells history_guard.h, which may stop this member
//   has a later history with all of this member's entries   joins that history, if no leader appears for 10 E
//   knows that a recovery removed this member               tells left_behind.h, which may let it join again
//   comes from another restore                              only reports the node: an operator has to choose
//   has stopped because its history is outdated             only reports the node
//   was removed by a recovery, but has a leader             only reports the node
//   has a leader, and other recoveries than this member     only reports the node, if this member has a leader, too;
//                                                           if the node is a member here, only after 10 E
//   has a leader, and an earlier set of voters              only reports the node, if this member has a leader, too,
//                                                           and only after 10 E
//
// Only a node with a known public key can change what this member does. The status reports a node for 30 E after its
// last history summary, or until the node works with this member again.
//
// Owner: the raft loop, unless a function says otherwise.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/core/membership/directory.h"
#include "server/healing/health/cluster_status.h"
#include "server/healing/health/member_reports.h"
#include "server/healing/health/spare_reports.h"
#include "server/healing/history/history_guard.h"
#include "server/healing/history/left_behind.h"

namespace regent::server {

class OtherHistories {
 public:
  struct Parts {
    Replica& replica;
    const Directory& directory;
    const MemberReports& reports;
    const SpareReports& spare_reports;
    HistoryGuard& guard;
    LeftBehind& left_behind;
  };
  struct KnownNode {
    api::Member node;  // a spare has no peer URLs until it has reported
    bool is_spare = false;
    bool takes_part = false;  // the node sends its reports to this member, so it has no other history
  };

  explicit OtherHistories(const Parts& parts) : parts_(parts) {}

  // All nodes that this member knows, except itself.
  std::vector<KnownNode> Nodes() const;
  // Whether this member has stopped taking part in Raft, because it has learned of a later history. From any thread.
  bool has_stopped() const { return parts_.guard.is_overtaken(); }
  // Returns the last entries of this member's log, for its history summary. This member may join a later history only if that
  // history contains them. nullopt: this member must not join one (see HistoryGuard::FindSharedLogEnd).
  std::optional<TermSpan> FindSharedLogEnd() const { return parts_.guard.FindSharedLogEnd(); }
  // Sets whether the first round of questions after the start is still running, for which elections wait.
  void SetAwaitsHistorySummaries(bool awaits) { parts_.guard.SetAwaitsHistorySummaries(awaits); }

  // Acts on `other`, the history summary of the node that this member knows under `id`. `own` is this member's history summary.
  // Returns whether this member may have to join the cluster again, through `other.members`.
  bool Hear(const HistorySummary& own, const HistorySummary& other, uint64_t id, bool has_known_key);
  // Call it for each periodic report of the spare `id`. `epoch` is the last change of the members that the spare has
  // seen, and counts as a short history summary.
  void OnSpareReport(uint64_t id, const ConfigurationEpoch& epoch);
  // Call it when `member` has refused this member's connection, because the two come from different restores.
  void OnOtherRestore(raft::NodeId member);

  // The nodes to report in the status, sorted by name.
  std::vector<OtherHistory> Seen() const;

 private:
  struct Sighting {
    OtherHistory::Kind kind = OtherHistory::Kind::kLater;
    MonotonicTime since, until;
  };

  void Note(const std::string& name, OtherHistory::Kind kind);
  void NoteIfLasting(const std::string& name, OtherHistory::Kind kind);
  void ReturnIfLasting(uint64_t through);
  bool TakesPart(const std::string& name) const;

  const Parts parts_;
  std::map<std::string, Sighting> sightings_;  // by the name of the node
  std::map<std::string, Sighting> lags_;       // by name, too: the nodes that may only be catching up
  // This member joins the later history at return_at_. The wait restarts if no history summary arrives before return_until_.
  MonotonicTime return_at_, return_until_;
};

}  // namespace regent::server
