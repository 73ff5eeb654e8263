// A member's part in the witness, which keeps a cluster of two machines highly available (docs/two-machines.md). Both members vote
// and sync every write, under a *pact* (raft/types.h). When they lose each other, they race for it in a bucket. The winner is a quorum by
// itself, and makes itself the only voter. Two voters return with a new pact.
//
//   partner_watch.h   when to race          check_in.h       each minute, after a change of the members, and before a race
//   race.h            who wins              bucket_trial.h   at `regent witness start`, and before a sole voter takes a new partner
//   server/healing/placement/pair.h chooses the voters, from what this class adds to the member's reports.
//
// A member uses the setting only once it is flushed, because a start without a quorum must find it. It does not race while it stops,
// while its disk does not work, if a check-in is missing, or if it could not lead after a win.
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
  void OnMessage(const raft::Message& message);
  void OnNote(raft::NodeId from, const PeerNote& note) { trial_.OnNote(from, note); }
  std::optional<ReportWitness> Describe() const;
  // Ends the calls to the bucket. Call it after the raft loop has ended.
  void Stop();

  std::optional<storage::WitnessRecord> record() const override { return membership_.directory.view()->witness; }
  void Prepare(storage::WitnessRecord record, std::vector<uint64_t> others,
               absl::AnyInvocable<void(absl::StatusOr<storage::WitnessRecord>)> done) override;
  void CheckOut(storage::WitnessRecord former, absl::AnyInvocable<void(absl::Status)> done) override;

 private:
  // Of work that is repeated at once, and then ever more rarely.
  struct Retries {
    MonotonicTime at;
    Duration pause{0};
    void OnFailure(MonotonicTime now, Duration pause_max);
  };
  // What this process has learned from one witness.
  struct Knowledge {
    std::map<raft::NodeId, raft::LogEnd> applied;  // the newest check-in of each member
    std::set<raft::NodeId> seen;                   // the other members whose check-ins the last one has found
    bool has_checked_in = false;                   // at the last attempt
    bool has_read_own = false;
    raft::LogEnd members_entry;  // the last change of the members before that
    MonotonicTime check_in_at;
    Retries check_ins, trials, races;
    std::set<raft::NodeId> tried;  // partners with which the bucket is known to work
    uint64_t spent_pact = 0, lost_pact = 0;
    std::string problem, trial_problem, race_problem;
  };

  MonotonicTime Now() { return clock_.Read(replica_.seams.raft_loop.Now()); }
  void Adopt(const std::optional<storage::WitnessRecord>& applied);
  void WatchPartner(MonotonicTime now);
  std::vector<raft::NodeId> Others(bool only_checked_in) const;
  bool IsCheckInDue(MonotonicTime now) const;
  void BeginCheckIn();
  void OnCheckedIn(const CheckInPlan& plan, const std::vector<raft::NodeId>& expected, const CheckInResult& result);
  void Learn(const CheckInResult& result);
  void TryPartner(MonotonicTime now);
  bool IsInForce(uint64_t pact) const;
  bool WantsRace(MonotonicTime now) const;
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
  std::optional<storage::WitnessRecord> flushed_;
  bool is_flushing_ = false;
  Retries flushes_;
  bool is_busy_ = false;  // with a check-in or a race
  bool is_trying_ = false;
  Knowledge known_;
  std::optional<ReportWitness> reported_;
};

}  // namespace regent::server
