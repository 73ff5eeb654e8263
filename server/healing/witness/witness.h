// Keeps a cluster of two machines highly available (docs/deploy/two-nodes.md). With plain Raft, neither of two voters can
// continue without the other. The *witness* is an S3 bucket that breaks the tie, and this class is one member's side of
// the protocol.
//
// Both members vote and sync every write. When these two *partners* lose each other, they run a *race* in the bucket,
// which at most one of them wins. The winner is a quorum by itself, and makes itself the only voter. A *pact* is a
// random number in the configuration of two voters (raft/types.h) that names their race. When there are two voters
// again, they get a new pact, so that the old win no longer counts.
//
//   partner_watch.h   decides when to race
//   race.h            decides who wins
//   check_in.h        reads and writes *check-ins*, the members' newest applied entries, which expose old disk images:
//                     each minute, after a change of the members, and before a race
//   bucket_trial.h    tests the bucket: at `regent witness start`, and before a sole voter takes a new partner
//
// server/healing/placement/pair.h chooses the voters, from the facts that this class adds to the member's health
// reports.
//
// The witness's *setting* is the replicated record with the bucket's location and credentials. A member uses it only
// once its store has flushed it to disk, because a start without a quorum must find it. A member does not race in any
// of these cases: it is stopping, its disk does not work, self-healing is off, the bucket lacks the check-in of either
// partner (and so may have lost bids, too), or the member could not lead after a win.
//
// A slow bucket delays a race, but never prevents it: the requests have growing timeouts (bucket_trial.h), the pauses
// follow the bucket's speed, and a race interrupts a routine check-in. Meanwhile, NodeOptions::on_takeover keeps the
// archive off the uplink.
//
// While the cluster has no witness, this class has no thread and no timer.
//
// Owner: the raft loop, except where a function or WitnessControl says otherwise.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "server/base/runtime/awake_clock.h"
#include "server/healing/controller/membership.h"
#include "server/healing/witness/bucket_trial.h"
#include "server/healing/witness/check_in.h"
#include "server/healing/witness/partner_watch.h"
#include "server/healing/witness/race.h"
#include "server/healing/witness/witness_control.h"

namespace regent::server {

class Witness final : public WitnessControl {
 public:
  // Reads the store, so create it before the apply loop runs.
  Witness(Replica& replica, Membership& membership, uint64_t seed);

  // Call it at every heartbeat interval, before Membership::Tick.
  void Tick();
  // Call it for each received Raft message, which may show that the partner is alive.
  void OnMessage(const raft::Message& message);
  // Call it for each message from another member that is not part of Raft. The test of the bucket uses such messages.
  void OnNote(raft::NodeId from, const PeerNote& note) { trial_.OnNote(from, note); }
  // The witness's part of this member's health report; nullopt: this member uses no witness.
  std::optional<ReportWitness> Describe() const;
  // Ends the calls to the bucket. Call it after the raft loop has ended.
  void Stop();

  std::optional<storage::WitnessRecord> record() const override { return membership_.directory.view()->witness; }
  void Prepare(storage::WitnessRecord record, std::vector<uint64_t> others,
               absl::AnyInvocable<void(absl::StatusOr<storage::WitnessRecord>)> done) override;
  void UseUnstored(storage::WitnessRecord record) override;
  void CheckOut(storage::WitnessRecord former, absl::AnyInvocable<void(absl::Status)> done) override;

 private:
  // An exponential back-off.
  struct Retries {
    MonotonicTime at;
    Duration pause{0};
    void OnFailure(MonotonicTime now, Duration pause_max);
  };
  enum class Activity : uint8_t { kNone, kCheckIn, kRace };
  // What this process has learned from one witness.
  struct Knowledge {
    std::map<raft::NodeId, raft::LogEnd> applied;  // the newest entry that each member has checked in
    std::map<raft::NodeId, CheckInRecord> found;   // each member's check-in, as it was last read or written
    uint64_t used_number = 0;                      // of this member's check-ins
    std::string unstored_access;                   // see UseUnstored; empty: none
    std::set<raft::NodeId> seen;                   // the other members whose check-ins the last visit has found
    bool has_checked_in = false;                   // the last visit has succeeded
    bool has_read_own = false;                     // a visit has looked for this member's own check-in
    raft::LogEnd members_entry;                    // the last change of the members before the last visit
    MonotonicTime check_in_at;                     // when the next visit is due
    Retries check_ins, trials, races;
    std::set<raft::NodeId> tried;            // partners with which the bucket is known to work
    uint64_t spent_pact = 0, lost_pact = 0;  // the last pacts for which this member may have raced, and has lost
    std::string problem, trial_problem, race_problem;
  };

  MonotonicTime Now() { return clock_.Read(replica_.seams.raft_loop.Now()); }
  const std::string& access() const {
    return known_.unstored_access.empty() ? flushed_->access : known_.unstored_access;
  }
  void Adopt(const std::optional<storage::WitnessRecord>& applied);
  void WatchPartner(MonotonicTime now);
  void WatchTakeover(MonotonicTime now);
  CheckInPlan PlanVisit(std::vector<raft::NodeId> read) const;
  std::vector<raft::NodeId> Others(bool only_checked_in) const;
  bool IsCheckInDue(MonotonicTime now) const;
  void BeginCheckIn();
  void OnCheckedIn(const CheckInPlan& plan, const std::vector<raft::NodeId>& expected, const CheckInResult& result);
  void Learn(const CheckInResult& result);
  void InformGuard();
  void TryPartner(MonotonicTime now);
  bool IsInForce(uint64_t pact) const;
  bool MayRace() const;
  bool WantsRace(MonotonicTime now) const { return MayRace() && watch_.IsLost(line_.put_time(), now); }
  bool ExpectsRace(MonotonicTime now) const;
  void ConsiderRace(MonotonicTime now);
  void PrepareRace();
  void ContinueRace(uint64_t pact, Race race);
  void EndRace(uint64_t pact, Race::Outcome outcome, const absl::Status& status);

  Replica& replica_;
  Membership& membership_;
  const raft::NodeId self_;
  Random random_;
  AwakeClock clock_;
  PartnerWatch watch_;
  BucketLine line_;
  BucketTrial trial_;
  std::optional<storage::WitnessRecord> flushed_;  // the setting in use
  bool is_flushing_ = false;
  Retries flushes_;
  Activity activity_ = Activity::kNone;
  MonotonicTime race_begun_at_;
  bool is_race_slow_ = false;
  std::optional<MonotonicTime> awaits_bucket_since_;  // the history guard waits for the first check-ins
  std::optional<MonotonicTime> takeover_due_at_;      // since when one of the two voters should continue alone
  bool needs_uplink_ = false;                         // as last passed to NodeOptions::on_takeover
  bool is_trying_ = false;                            // a test of the bucket is running
  struct {
    std::optional<storage::WitnessRecord> record;
    std::vector<raft::NodeId> partners;
  } passed_;  // the last successful test for `regent witness start`, which need not be repeated
  Knowledge known_;
  std::optional<ReportWitness> reported_;
};

}  // namespace regent::server
