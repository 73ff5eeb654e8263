// What all members report about themselves, and what follows from it. Every member sends a report to every other one,
// each election timeout (E) and at least once a second. So each member can compute the state of the cluster, even
// without a leader, and a new leader knows what the old one knew.
//
// A member is able if all of this is true:
//   * its last report is at most 3 E old
//   * it is in sync: when the report arrived, it had acknowledged everything that was committed 3 E before. This is
//     measured in time, not in entries: at 28,000 writes per second, 1,000 entries are 36 ms. A member that receives a
//     snapshot is not in sync, because it lacks entries which the leader's log no longer has.
//   * it follows the same leader as this member. That is ignored during an election and for 3 E after it.
//   * it does not report that it is stalled or cut off (progress_rules.h)
//   * its disk has space, and it is not about to stop: it has neither announced that nor got permission
//     (stop_permission.h) in the last 15 E
// A member that is not in sync is catching up, unless this member has had no connection to it for 3 E: then it is unreachable.
// This member judges itself by the same rules. member_health.h defines ready, lost and slow.
//
// Owner: the raft loop.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "raft/types.h"
#include "server/base/runtime/awake_clock.h"
#include "server/core/replica/node_options.h"
#include "server/core/replica/raft_driver.h"
#include "server/healing/health/cluster_status.h"
#include "server/healing/health/member_health.h"
#include "server/healing/health/progress_rules.h"

namespace regent::server {

class MemberReports {
 public:
  // This member's own state.
  struct Own {
    MemberReport report;
    RaftDriver::Position committed;  // the last entry that it knows to be committed
    // Completes `report.details` for one receiver. May be null.
    std::function<void(raft::NodeId to, ReportDetails&)> address = nullptr;
  };

  struct Judgement {
    MemberState state = MemberState::kUnreachable;
    bool able = false;
    bool ready = false;
    bool lost = false;
    bool slow = false;
    bool slower = false;
    Duration silence{0};
    uint64_t behind = 0;  // committed entries that it lacked at its last report or, if it is silent, lacks now
    std::chrono::microseconds step{0};
    raft::LogEnd log;                                     // its last entry, as reported
    std::optional<ReportDetails> details = std::nullopt;  // of its last report
    std::string waits_for;                                // the problem of a silent member that has asked for a repair
    Duration unable_for{0};
    Ailment ailment = Ailment::kNone;  // unless it is silent
    bool keeps_breaking = false;       // this member's connection to it, which has just been there
    bool lacks_only_space = false;     // to be able
    raft::NodeId leader;               // that it follows, as reported

    ReportProgress progress() const { return details.has_value() ? details->progress : ReportProgress(); }
    std::optional<ReportWitness> witness() const { return details.has_value() ? details->witness : std::nullopt; }
  };

  MemberReports(Loop& loop, Transport& transport, const NodeOptions& options, std::function<Own()> own);

  // `configuration`: the newest one. Call it at every heartbeat interval.
  void Tick(const raft::Configuration& configuration);
  // A new address explains why a member's connections have broken, so those breaks no longer count. Call it before Tick.
  void NoteAddresses(const std::vector<api::Member>& members);
  void OnReport(raft::NodeId from, const MemberReport& report);
  void OnMessage(raft::NodeId from);  // of Raft
  // A process that is not in Raft has asked for the repair of this member.
  void OnWaiting(raft::NodeId id, const std::string& problem);
  // The member got permission to stop. It is not able until it has restarted, or for 15 E.
  void ExpectStop(raft::NodeId id);
  // Sends a report now. Call it when this member is about to stop.
  void Send();

  // As of the last tick. For a member that is not in the configuration, returns an unreachable one.
  Judgement Judge(raft::NodeId id) const;
  Duration SinceTick() const { return loop_.Now() - ticked_at_; }
  // Whether a report or a message of the member has arrived after this time of the loop. Always true of this member. A machine
  // without power stays able for 3 E, so a decision that depends on it must ask this, too.
  bool HasAnswered(raft::NodeId id, MonotonicTime since) const;
  // All members except those that are silent and lost. So a member that restarts is one of them for 7 E.
  std::vector<raft::NodeId> Running() const;
  std::map<raft::NodeId, Hearing> Hearings() const;  // for FindBrokenLinks
  raft::Index ShortestLog() const;                   // of the members that were heard within ten minutes
  uint64_t LeasesMax() const;                        // for which all members have memory, as far as they have said
  // The leader has been the same for 3 E, so the judgements of all members are complete.
  bool settled() const { return settled_; }

  // Whether the last report of the member said that its disk is full.
  bool ReportsFullDisk(raft::NodeId id) const;

 private:
  struct Peer {
    MemberReport report;
    MonotonicTime heard;         // its last report, or since when it is known
    bool reports = false;        // has sent a report
    bool in_sync = false;        // when its last report arrived
    raft::Index committed = {};  // as known here at that moment
    // It has permission to stop until then. Reset when it announces its stop: its last report then says the same until it
    // has restarted.
    std::optional<MonotonicTime> may_stop_until;
    MemberHealth health;
    Judgement judgement;
    bool connected = false;      // at the last tick
    MonotonicTime reached = {};  // when this member last had a connection to it, or since when it is known
    std::vector<std::string> peer_urls = {};
    std::string problem = {};  // from OnWaiting
    MonotonicTime problem_until = {};
    std::optional<MonotonicTime> connected_since = std::nullopt;  // at the last tick
    std::optional<MonotonicTime> broke_at = std::nullopt;         // the last connection to its present process
    MonotonicTime breaks_until = {};                    // so long, its connection counts as one that keeps breaking
    MonotonicTime pad_at = {};                          // the next report to it that is large, on the loop's clock
    bool keeps_breaking = false, is_unreached = false;  // at the last tick
    MonotonicTime answered_at = MonotonicTime::min();   // on the loop's clock
  };
  struct Committed {
    MonotonicTime at;
    RaftDriver::Position last;
  };

  MonotonicTime Now();
  void AdoptMembers(const raft::Configuration& configuration, MonotonicTime now);
  void NoteCommitted(const Own& own, MonotonicTime now);
  void NoteLeader(raft::NodeId leader, MonotonicTime now);
  std::chrono::microseconds FastestStepBesides(const Peer& peer, MonotonicTime now) const;
  void Update(Peer& peer, MonotonicTime now) const;
  bool NoteConnections(MonotonicTime now);
  static void NoteBreak(Peer& peer, MonotonicTime now);
  void SendTo(raft::NodeId id, const Own& own);
  Own DescribeSelf() const;
  bool InSync(const MemberReport& report) const;

  Loop& loop_;
  Transport& transport_;
  const NodeOptions& options_;
  const std::function<Own()> own_;
  const raft::NodeId self_;

  AwakeClock clock_;
  std::map<raft::NodeId, Peer> peers_;  // all members, including this one
  raft::Index newest_committed_;        // as far as any member has reported it
  // The commit index over time, oldest first. The first one is 3 E old, or the oldest one that is known.
  std::deque<Committed> committed_;
  raft::NodeId leader_;
  MonotonicTime leader_since_;
  bool settled_ = false;
  MonotonicTime send_at_, ticked_at_;  // on the loop's clock
};

}  // namespace regent::server
