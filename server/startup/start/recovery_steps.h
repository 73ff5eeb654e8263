// The steps of a node's start (plan.h) for disaster recovery: the quorum is lost, and this member continues the cluster
// alone (forced_cluster.h). An operator orders that either with `regent recover`, which leaves a request in the data
// directory, or with --force-new-cluster. Only starter.h uses this class.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/startup/start/forced_cluster.h"
#include "server/startup/start/start_state.h"

namespace regent::server {

class RecoverySteps {
 public:
  explicit RecoverySteps(StartState& state) : state_(state) {}

  // Finds out whether most voters respond again, which would make the request of `regent recover` obsolete, and stores
  // the result in StartFacts::voters. For this step and the next three, the log and the store must be open.
  void AskVoters(StepDone done);
  // Carries out the request of `regent recover`, and removes it.
  absl::Status Recover();
  // Removes the request without carrying it out, and logs `why`.
  absl::Status DropRequest(std::string_view why);
  // Carries out --force-new-cluster.
  absl::Status ContinueAlone();

  // Carries out `regent recover` or --force-new-cluster for a member that cannot start although its store is intact. A
  // log that does not open is replaced, so the writes that were only in the log are lost. Clients may have seen the
  // revisions of those writes, and new writes must not reuse them. So this step always skips ahead to a much higher
  // revision and compacts the earlier ones, which makes clients list again. On an intact member, --force-new-cluster
  // does not skip revisions.
  //
  // A crash could come after the new log is created, but before it has the entries that remove the other members. This
  // member would then look like a healthy voter, but would have forgotten its votes and acknowledged entries. So the
  // step writes a damage record (repair.h), a file that forbids a normal start, before it replaces the log, and deletes
  // the record at the end. After a crash, the member runs only if the operator's request or flag is still there.
  void Salvage(StepDone done);

 private:
  struct SoundStore {
    raft::LogEnd applied;
    std::vector<api::Member> members;
  };

  // `done` gets the number of the other members that do not respond.
  void CountSilent(std::vector<api::Member> members, absl::AnyInvocable<void(size_t)> done);
  // `done` gets the reason why this member must not continue alone; empty: there is none.
  void FindObjection(std::vector<api::Member> members, absl::AnyInvocable<void(std::string)> done);
  absl::Status Decline(const std::string& why);
  absl::StatusOr<SoundStore> ReadStore();
  absl::Status ContinueWithStore(raft::LogEnd applied);
  absl::Status RestartLog(raft::LogEnd applied, const absl::Status& why);
  absl::Status Force(const std::optional<Recovery>& recovery, LaterHistory later = LaterHistory::kNone);
  Recovery NewRecovery() const;

  StartState& state_;
  storage::Files& files_ = state_.files;
  StartFacts& facts_ = state_.facts;
  NodeStorage& opened_ = state_.opened;
};

}  // namespace regent::server
