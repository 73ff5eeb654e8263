// Notices that the cluster has a second history: old disks have returned after their votes moved to other nodes, or an
// operator has recovered or restored the cluster elsewhere. The members of one history may know no member of the other. So
// they exchange a *testimony* with every node that they know and that does not work with them, spares included
// (server/app/history_inquiry.h). E is the election timeout.
//
//   The other node                                     This member
//   has a later history with other voters              passes it to history_guard.h, which may stop this member
//   likewise, with all entries of this member          joins it again, if no leader comes for 10 E
//   knows that `regent recover` left this one behind   passes that to left_behind.h
//   comes from another restore                         only reports it: an operator has to choose
//   has stopped, or was left behind and has a leader   only reports it
//   has a leader and other recoveries behind it        only reports it, if this member has a leader, too
//   likewise, but is a member here                     the same, if that lasts
//   has a leader and earlier voters                    the same, if that lasts
//
// Only a node with a known key can change what this member does. The status reports a node for 30 E after its last testimony,
// or until it works with this member again.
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
    bool takes_part = false;  // it works with this member, so it has no other history
  };

  explicit OtherHistories(const Parts& parts) : parts_(parts) {}

  std::vector<KnownNode> Nodes() const;  // without this member
  // From any thread.
  bool has_stopped() const { return parts_.guard.is_overtaken(); }
  // As in HistoryGuard.
  std::optional<TermSpan> FindSharedLogEnd() const { return parts_.guard.FindSharedLogEnd(); }
  void SetAwaitsTestimonies(bool awaits) { parts_.guard.SetAwaitsTestimonies(awaits); }

  // `own`: what this member says. `id`: under which it knows the other node. Returns whether this member may have to
  // join again through `other.members`.
  bool Hear(const Testimony& own, const Testimony& other, uint64_t id, bool has_known_key);
  // A spare's report is a short testimony.
  void OnSpareReport(uint64_t id, const ConfigurationEpoch& epoch);
  // A member has refused this one, because it comes from another restore.
  void OnOtherRestore(raft::NodeId member);

  std::vector<OtherHistory> Seen() const;  // by name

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
  std::map<std::string, Sighting> lags_;       // the same, for nodes that may only be catching up
  MonotonicTime return_at_, return_until_;     // the first counts if the next testimony comes before the second
};

}  // namespace regent::server
