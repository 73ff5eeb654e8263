// Takes a node from whatever its data directory holds to open storage with which it can run. The starter repeats three
// things: it surveys the directory, lets plan.h choose a step, such as creating a cluster, joining or repairing, and
// carries out that step.
//
// The starter is asynchronous, and never blocks on the network or on a timer. So the real server can drive it with
// sockets (open_node_storage.h), and the deterministic simulation with its own network.
//
// Owner: `loop`. Before the starter is destroyed, stop that loop, and wait for the pending requests to other nodes with
// Questions::Drain (server/transport/peer/questions.h).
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
  // `seed` must be random, because the log and the ID of a new data directory derive from it. REQUIRES: `parts` has a
  // host.
  Starter(const Settings& settings, StorageParts parts, Loop& loop, uint64_t seed, Metrics& metrics);

  // Start calls `done` once, with the open storage or with an error that says what is wrong and what to do.
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<NodeStorage>>)>;
  void Start(Done done);
  // Gives up a start that is waiting, and calls `done` with an error. No further task of the loop may run afterwards.
  // REQUIRES: obstacle() has a text.
  void Cancel();

  // The current step, or the last one after the start has ended.
  StartStep step() const { return step_; }
  const Obstacle& obstacle() const { return state_.obstacle; }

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
  std::vector<std::string> earlier_names_;  // the files that the data directory had before this start
  std::string held_lock_;                   // the lock that another process holds, with its holder; empty: none
  absl::Status lock_error_;
};

}  // namespace regent::server
