#include "server/startup/start/repair_steps.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/find_member.h"
#include "server/healing/history/history_rules.h"
#include "server/startup/start/open_data.h"
#include "server/startup/start/watched_files.h"
#include "storage/cluster/healing_records.h"
#include "storage/disk/applied_file.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kLookAgain{10};  // at a repair that was postponed

}  // namespace

// ---- a copy of the store -------------------------------------------------------------------------------------------

void RepairSteps::CopyStore(StepDone done) {
  facts_.has_tried_copy = true;
  const MemberFile& file = **found_.member_file;
  if (file.node_id != found_.owner->identity.node_id || RepairDelay(file, state_.unix_seconds()).count() > 0)
    return done(absl::OkStatus());
  const std::string why(state_.Problem().message());
  LOG(WARNING) << "copying the store of another member" << Field("reason", why);
  if (const absl::Status restored = state_.RestoreKey(); !restored.ok()) return done(restored);
  state_.obstacle = {why + ". This node copies the store of another member"};
  const auto end =
      [this, done = std::make_shared<StepDone>(std::move(done))](const absl::StatusOr<storage::SnapshotFacts>& copy) {
        fetch_ = nullptr;
        state_.parts.on_copy(std::nullopt);
        EndCopy(copy.ok() ? AdoptCopy(*copy) : copy.status());
        (*done)(absl::OkStatus());
      };
  if (const absl::Status begun = BeginCopy(why, end); !begun.ok()) end(begun);
}

absl::Status RepairSteps::BeginCopy(const std::string& why, StoreCopy::Done done) {
  state_.CloseData();
  opened_.folder->Read().IgnoreError();  // the survey has reported it
  opened_.facts = *found_.owner;
  REGENT_RETURN_IF_ERROR(OpenLog(state_.parts, state_.seed + ++copies_, state_.metrics, opened_));
  REGENT_ASSIGN_OR_RETURN(fetch_, StoreFetch::Begin(state_, why, state_.seed + 2 * copies_, std::move(done)));
  return absl::OkStatus();
}

absl::Status RepairSteps::AdoptCopy(const storage::SnapshotFacts& copy) {
  std::vector<raft::TermRun> terms;
  {
    REGENT_ASSIGN_OR_RETURN(std::shared_ptr<storage::Engine> engine, opened_.snapshots->OpenReceived());
    REGENT_ASSIGN_OR_RETURN(const auto store,
                            storage::StateMachine::Open(std::move(engine), state_.parts.state_machine));
    terms = storage::TermsIn(store->Settings());
  }
  raft::LogEnd applied{opened_.recovered.base_term, opened_.recovered.base_index};
  for (const storage::AppliedEntry& entry : storage::ReadAppliedFile(files_, opened_.folder->applied_path())) {
    if (entry.member == opened_.facts.identity.node_id && entry.index <= opened_.recovered.last_index.value)
      applied = std::max(applied, {{entry.term}, {entry.index}});
  }
  if (Conflicts(terms, copy.index, applied)) {
    const DamageRecord unique{DamageRecord::Kind::kUnique, "the log has writes that the cluster has lost"};
    REGENT_RETURN_IF_ERROR(WriteDamageRecord(files_, member_folder_, unique));
    return absl::FailedPreconditionError(unique.what);
  }
  REGENT_RETURN_IF_ERROR(FitLogToCopy(copy, opened_.recovered, *opened_.log, state_.parts.mutants));
  REGENT_RETURN_IF_ERROR(opened_.snapshots->SwitchToReceived().status());
  if (found_.damage.has_value()) REGENT_RETURN_IF_ERROR(files_.Remove(layout::In(member_folder_, layout::kDamage)));
  return opened_.folder->RemoveOldStores();
}

void RepairSteps::EndCopy(const absl::Status& copied) {
  state_.CloseData();
  LOG_IF(WARNING, !copied.ok()) << "cannot copy the store" << Field("error", std::string(copied.message()));
  if (!copied.ok()) return;
  LOG(WARNING) << "the store is repaired";
  facts_.repair = Repair::kNotAsked;
  MemberFile file = **found_.member_file;
  CountRepair(state_.unix_seconds(), file);
  WriteMemberFile(files_, settings_, file).IgnoreError();  // the running node writes it again
}

// ---- a new ID ------------------------------------------------------------------------------------------------------

void RepairSteps::AskForRepair(StepDone done) {
  facts_.has_tried_copy = false;
  const MemberFile& file = **found_.member_file;
  const std::string why(state_.Problem().message());
  if (const std::chrono::seconds delay = RepairDelay(file, state_.unix_seconds()); delay.count() > 0) {
    return Postpone(absl::StrCat(why, ". This node was repaired ", file.repairs,
                                 " times lately: replace its disk. The next repair begins in ", delay.count(), " s"),
                    std::move(done));
  }
  joins_.AskCluster(
      why, [this, why, done = std::move(done)](const absl::StatusOr<std::optional<JoinAnswer>>& answer) mutable {
        if (!answer.ok()) return done(answer.status());
        answer->has_value() ? OnAgreed(why, **answer, std::move(done)) : Postpone("", std::move(done));
      });
}

void RepairSteps::OnAgreed(const std::string& why, const JoinAnswer& answer, StepDone done) {
  if (answer.is_spare) return done(joins_.RememberSpare(answer));
  const uint64_t former = found_.owner.has_value() ? found_.owner->identity.node_id : (*found_.member_file)->node_id;
  if (answer.member_id == former) {
    return Postpone(why +
                        ". This node had not finished joining: it begins again when the cluster gives up waiting for "
                        "it, within ten minutes",
                    std::move(done));
  }
  // If the former member is not listed, `regent recover` may have continued without it.
  const bool is_replaced = FindMember(answer.members, former) != nullptr;
  DamageRecord record{is_replaced ? DamageRecord::Kind::kReplaced : DamageRecord::Kind::kUseless, why};
  if (found_.damage.has_value()) record.kind = std::max(record.kind, found_.damage->kind);
  const absl::Status recorded = RecordRepair(record);
  done(recorded.ok() && found_.returning.has_value() ? RemoveReturnRequest(files_, state_.data_dir) : recorded);
}

absl::Status RepairSteps::RecordRepair(const DamageRecord& record) {
  facts_.repair = Repair::kAgreed;
  storage::ReserveFile(files_, opened_.folder->reserve_path(), state_.parts.reserve).GiveUp();
  return WriteDamageRecord(files_, member_folder_, record);
}

// The next steps look at the data again: what looked like damage may have passed.
void RepairSteps::Postpone(const std::string& why, StepDone done) {
  const std::string advice = state_.Advice();
  state_.CloseData();
  facts_.repair = Repair::kPostponed;
  if (why.empty()) return done(absl::OkStatus());
  LOG(WARNING) << "waiting for a repair" << Field("reason", why);
  state_.obstacle = {why + advice};
  state_.loop.PostAfter(kLookAgain, [done = std::move(done)]() mutable { done(absl::OkStatus()); });
}

// ---- the old data --------------------------------------------------------------------------------------------------

// The spare deletes data with this record when the cluster has enough copies.
absl::Status RepairSteps::GiveUpData() {
  facts_.repair = Repair::kAgreed;
  const bool is_unique = found_.damage.has_value() && found_.damage->kind == DamageRecord::Kind::kUnique;
  if (!found_.owner.has_value() || is_unique) return absl::OkStatus();
  return RecordRepair({DamageRecord::Kind::kReplaced, "this node has become a spare"});
}

absl::Status RepairSteps::MoveAside() {
  using Log = storage::DataFolder::Log;
  const bool repairs = facts_.repair == Repair::kAgreed;
  state_.CloseData();
  if (state_.parts.watched != nullptr) state_.parts.watched->ReleaseMemberFolder();
  REGENT_ASSIGN_OR_RETURN(const std::string aside,
                          opened_.folder->MoveAside(repairs ? Log::kMayBeLost : Log::kExpected));
  // Without the copy, the log can only stay longer than needed.
  if (!found_.owner.has_value()) CopyDamageRecordToLog(files_, settings_, aside).IgnoreError();
  LOG_IF(INFO, found_.is_spare) << "this spare keeps its former data until enough other copies are in sync"
                                << Field("moved-to", aside);
  LOG_IF(WARNING, repairs && !found_.is_spare)
      << (found_.contents == Contents::kUnfinished
              ? "an interrupted start has left a member without data, so this node joins as a new member"
              : "the cluster has agreed to repair this node, which joins as a new member")
      << Field("moved-to", aside);
  LOG_IF(WARNING, !repairs && !found_.is_spare)
      << "the cluster continued without this member, which joins again. Its former data directory is not "
         "needed any more when the node is in sync"
      << Field("moved-to", aside);
  state_.Unlock();
  return absl::OkStatus();
}

}  // namespace regent::server
