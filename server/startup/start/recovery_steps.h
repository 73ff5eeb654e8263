// The steps of a start (plan.h) that continue the cluster with this member alone (forced_cluster.h). Only for starter.h.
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

  // For `regent recover`. Log and store must be open.
  void AskVoters(StepDone done);
  absl::Status Recover();
  absl::Status DropRequest(std::string_view why);
  // For --force-new-cluster, likewise.
  absl::Status ContinueAlone();

  // Either order, for a member that cannot start although its store is sound. A log that does not open is replaced, so the writes
  // that were only there are lost. Revisions therefore jump as after `regent recover`, also with --force-new-cluster.
  //
  // Between the new log and the entries that remove the others, the member would look like a sound voter that has forgotten its
  // promises. A damage record covers that time: after a crash, the member runs only if the order is still there.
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
