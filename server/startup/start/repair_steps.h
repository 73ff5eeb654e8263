// The steps of a node's start (plan.h) that replace damaged data from other members (repair.h), or give up data that
// the node no longer needs. Each public step carries out the StartStep of the same name. Only starter.h uses this
// class.
#pragma once

#include <memory>
#include <string>

#include "server/startup/start/join_steps.h"
#include "server/startup/start/start_state.h"
#include "server/startup/start/store_fetch.h"

namespace regent::server {

class RepairSteps {
 public:
  RepairSteps(StartState& state, JoinSteps& joins) : state_(state), joins_(joins) {}

  // Replaces a damaged store with a copy from another member; the member keeps its log and its ID. A failed copy is not
  // an error: the node asks for a new ID next.
  void CopyStore(StepDone done);
  // Asks the cluster for a new ID, under which the node will receive all data again. Postpones the repair if the
  // cluster has not agreed yet, or while the back-off between repairs lasts (RepairDelay in repair.h).
  void AskForRepair(StepDone done);
  // For a member that has become a spare, a node without data: marks its data as replaced, so that the data is moved
  // aside now and deleted later. Data that contradicts the cluster's is moved aside, too, but is never deleted.
  absl::Status GiveUpData();
  // Renames the folder with the old data, and releases the lock, so that the start begins again without data.
  absl::Status MoveAside();

  // Cancels a copy of the store that is in progress.
  void Cancel() { fetch_ = nullptr; }

 private:
  absl::Status BeginCopy(const std::string& why, StoreCopy::Done done);
  absl::Status AdoptCopy(const storage::SnapshotFacts& copy);
  void EndCopy(const absl::Status& copied);
  void OnAgreed(const std::string& why, const JoinAnswer& answer, StepDone done);
  absl::Status RecordRepair(const DamageRecord& record);
  void Postpone(const std::string& why, StepDone done);

  StartState& state_;
  JoinSteps& joins_;
  const Settings& settings_ = state_.settings;
  storage::Files& files_ = state_.files;
  const Surveyed& found_ = state_.found;
  StartFacts& facts_ = state_.facts;
  NodeStorage& opened_ = state_.opened;
  const std::string member_folder_ = layout::MemberFolder(state_.data_dir);
  uint64_t copies_ = 0;  // the number of attempts; each looks like a new process to the other members
  std::unique_ptr<StoreFetch> fetch_;
};

}  // namespace regent::server
