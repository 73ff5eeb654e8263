// Carries out the steps of plan.h until the node can run. It never waits for the network or for time to pass: the server drives
// it with sockets (OpenNodeStorage), and the simulation with its own network.
//
// Owner: `loop`. Stop that, and drain the host's questions, before the starter is destroyed.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server/startup/start/join_steps.h"
#include "server/startup/start/node_storage.h"
#include "server/startup/start/recovery_steps.h"
#include "server/startup/start/repair_steps.h"
#include "server/startup/start/start_state.h"

namespace regent::server {

class Starter {
 public:
  // `seed` must be random: the log and the incarnation use it. REQUIRES: `parts` has a host.
  Starter(const Settings& settings, StorageParts parts, Loop& loop, uint64_t seed, Metrics& metrics);

  // `done` is called once. An error says what is wrong and what to do.
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<NodeStorage>>)>;
  void Start(Done done);
  // Calls `done` with an error. No further task of the loop may run. REQUIRES: there is an obstacle.
  void Cancel();

  StartStep step() const { return step_; }                         // the current or the last one
  const std::string& obstacle() const { return state_.obstacle; }  // for which it waits; empty: none

 private:
  void TakeStep();
  void Begin(StartStep step, StepDone done);
  void Fail(const absl::Status& why);
  absl::Status RemoveFailedStart();
  void Lock(Duration waited, StepDone done);
  absl::Status Prepare();
  absl::Status Reopen();
  absl::Status ServeAsSpare();

  std::unique_ptr<NodeStorage> storage_ = std::make_unique<NodeStorage>();
  StartState state_;
  JoinSteps joins_{state_};
  RepairSteps repairs_{state_, joins_};
  RecoverySteps recoveries_{state_};
  const Settings& settings_ = state_.settings;
  storage::Files& files_ = state_.files;
  const std::string& data_dir_ = state_.data_dir;
  const Surveyed& found_ = state_.found;
  StartFacts& facts_ = state_.facts;
  NodeStorage& opened_ = state_.opened;
  Done done_;
  StartStep step_ = StartStep::kLock;
  std::vector<std::string> earlier_names_;  // in the data directory
  std::string held_lock_;                   // by another process, with its holder; empty: none
  absl::Status lock_error_;
};

}  // namespace regent::server
