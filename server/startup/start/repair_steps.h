// The steps of a start (plan.h) that replace the data of a node, or give it up (repair.h). Only for starter.h.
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

  // If anything fails, the node asks for a new ID next.
  void CopyStore(StepDone done);
  void AskForRepair(StepDone done);
  absl::Status GiveUpData();
  absl::Status MoveAside();

  // Ends a copy that is in progress.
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
  uint64_t copies_ = 0;  // attempts; each one is another process to the other members
  std::unique_ptr<StoreFetch> fetch_;
};

}  // namespace regent::server
