#include "tests/sim/mutants.h"

#include <span>
#include <utility>

#include "tests/sim/user_client.h"

namespace regent::sim {
namespace {

using storage::Event;
using storage::EventBatch;

class SpoiledView final : public storage::View {
 public:
  SpoiledView(std::shared_ptr<const storage::View> view, StoreMutants mutants)
      : view_(std::move(view)), mutants_(mutants) {}

  const storage::View& inner() const { return *view_; }

  api::Revision revision() const override { return view_->revision(); }
  std::shared_ptr<const storage::Rows> Freeze() const override { return view_->Freeze(); }
  api::Revision compacted() const override { return view_->compacted(); }
  int64_t logical_size() const override { return view_->logical_size(); }
  int64_t logical_size_in_use() const override { return view_->logical_size_in_use(); }
  uint64_t applied_index() const override { return view_->applied_index(); }
  void VisitLeaseKeys(api::LeaseId id, absl::FunctionRef<bool(std::string_view)> visit) const override {
    view_->VisitLeaseKeys(id, visit);
  }
  absl::StatusOr<api::RangeResult> Range(const api::RangeRequest& request) const override {
    return view_->Range(request);
  }
  absl::StatusOr<api::RangeSlice> Slice(const api::RangeRequest& request, size_t bytes_max) const override {
    return view_->Slice(request, bytes_max);
  }
  absl::StatusOr<api::HashKvResult> HashKv(int64_t at, const std::atomic<bool>& stop) const override {
    if (mutants_.one_member_differs) {
      absl::StatusOr<api::HashKvResult> other = view_->HashKv(at, stop);
      if (other.ok()) other->hash ^= 1;
      return other;
    }
    const int64_t hashed = at == 0 ? view_->revision().value : at;
    if (!mutants_.hash_of_revision_before || hashed - 1 <= view_->compacted().value) return view_->HashKv(at, stop);
    absl::StatusOr<api::HashKvResult> result = view_->HashKv(hashed - 1, stop);
    if (result.ok()) result->hash_revision = hashed;
    return result;
  }
  absl::StatusOr<api::TxnResult> ReadTxn(const api::TxnRequest& request) const override {
    return view_->ReadTxn(request);
  }

  absl::StatusOr<storage::EventSlice> Events(std::string_view key, std::string_view range_end, api::Revision from,
                                             bool previous, size_t events_max) const override {
    absl::StatusOr<storage::EventSlice> slice = view_->Events(key, range_end, from, previous, events_max);
    if (!mutants_.tombstone_lost_at_compacted || !slice.ok() || slice->events == nullptr) return slice;
    auto fewer = std::make_shared<EventBatch>(*slice->events);
    std::erase_if(fewer->events, [compacted = view_->compacted()](const Event& event) {
      return event.type == Event::Type::kDelete && event.revision == compacted;
    });
    slice->events = std::move(fewer);
    return slice;
  }
  absl::StatusOr<api::Revision> VisitEventKeys(api::Revision from, size_t events_max,
                                               VisitEventKey visit) const override {
    return view_->VisitEventKeys(from, events_max, visit);
  }

 private:
  const std::shared_ptr<const storage::View> view_;
  const StoreMutants mutants_;
};

class SpoiledStateMachine final : public storage::StateMachine {
 public:
  SpoiledStateMachine(std::unique_ptr<StateMachine> machine, StoreMutants mutants, raft::Index known)
      : machine_(std::move(machine)), mutants_(mutants), known_(known) {}

  storage::ApplyOutcome Apply(std::span<const raft::Entry> turn, const storage::WantsPrevious& wants) override {
    std::vector<raft::Entry> entries(turn.begin(), turn.end());
    for (raft::Entry& entry : entries) {
      if (mutants_.ranges_skipped_in_replay && entry.index <= known_) SkipRanges(entry);
      if (mutants_.anonymous_is_root) LogInAsRoot(entry);
    }
    storage::ApplyOutcome outcome = machine_->Apply(entries, wants);
    if (mutants_.event_of_last_turn_again) outcome.events = WithEventOfLastTurn(outcome.events);
    return outcome;
  }

  raft::Index applied() const override { return machine_->applied(); }
  raft::Term applied_term() const override { return machine_->applied_term(); }
  std::shared_ptr<const storage::View> view() const override {
    const bool spoiled =
        mutants_.tombstone_lost_at_compacted || mutants_.hash_of_revision_before || mutants_.one_member_differs;
    return spoiled ? std::make_shared<SpoiledView>(machine_->view(), mutants_) : machine_->view();
  }
  std::vector<storage::LeaseInfo> Leases() const override { return machine_->Leases(); }
  std::optional<storage::LeaseInfo> FindLease(api::LeaseId id) const override { return machine_->FindLease(id); }
  void VisitLeaseKeys(api::LeaseId id, absl::FunctionRef<bool(std::string_view)> visit) const override {
    machine_->VisitLeaseKeys(id, visit);
  }
  std::vector<api::AlarmMember> Alarms() const override { return machine_->Alarms(); }
  std::vector<api::Member> Members() const override { return machine_->Members(); }
  std::set<uint64_t> RemovedMembers() const override { return machine_->RemovedMembers(); }
  std::map<uint64_t, raft::LogEnd> LeftBehind() const override { return machine_->LeftBehind(); }
  std::map<std::string, std::string> Settings() const override { return machine_->Settings(); }
  std::vector<api::VotersRequest> VoterChanges() const override { return machine_->VoterChanges(); }
  std::vector<api::Admission> Admissions() const override { return machine_->Admissions(); }
  absl::StatusOr<storage::SnapshotFacts> Checkpoint(const std::string& folder) override {
    return machine_->Checkpoint(folder);
  }
  void Replace(std::shared_ptr<storage::Engine> engine) override { machine_->Replace(std::move(engine)); }
  std::optional<storage::PurgePlan> PlanPurge(const storage::View& view, size_t events_max) const override {
    const auto* spoiled = dynamic_cast<const SpoiledView*>(&view);
    return machine_->PlanPurge(spoiled != nullptr ? spoiled->inner() : view, events_max);
  }
  void RunPurge(const storage::PurgePlan& plan) override { machine_->RunPurge(plan); }
  const storage::ClusterFormat& command_format() const override { return machine_->command_format(); }
  uint32_t settings_checksum() const override { return machine_->settings_checksum(); }
  std::optional<raft::Entry> configuration() const override { return machine_->configuration(); }
  absl::StatusOr<raft::Index> Flush() override { return machine_->Flush(); }
  absl::StatusOr<raft::Index> PersistedApplied() const override { return machine_->PersistedApplied(); }
  uint64_t digest() const override { return machine_->digest(); }
  std::shared_ptr<const api::AuthState> auth() const override { return machine_->auth(); }
  std::shared_ptr<const storage::MoveRecord> move_record() const override { return machine_->move_record(); }

 private:
  static void SkipRanges(raft::Entry& entry) {
    if (entry.type != raft::EntryType::kNormal || entry.data.empty()) return;
    storage::Command command = *storage::DecodeCommand(entry.data.view());
    auto* txn = std::get_if<api::TxnRequest>(&command.body);
    if (txn == nullptr) return;
    *txn = WithoutRanges(*txn);
    entry.data = raft::Bytes(storage::EncodeCommand(command));
  }

  static void LogInAsRoot(raft::Entry& entry) {
    if (entry.type != raft::EntryType::kNormal || entry.data.empty()) return;
    storage::Command command = *storage::DecodeCommand(entry.data.view());
    if (!std::holds_alternative<api::PutRequest>(command.body) || !command.caller.user.empty()) return;
    command.caller = UserClient::Root();
    entry.data = raft::Bytes(storage::EncodeCommand(command));
  }

  static api::TxnRequest WithoutRanges(const api::TxnRequest& txn) {
    api::TxnRequest stripped = txn;
    for (std::vector<api::RequestOp>* branch : {&stripped.success, &stripped.failure}) {
      std::erase_if(*branch, [](const api::RequestOp& op) { return std::holds_alternative<api::RangeRequest>(op); });
      for (api::RequestOp& op : *branch) {
        if (const auto* nested = std::get_if<std::shared_ptr<const api::TxnRequest>>(&op))
          op = std::make_shared<const api::TxnRequest>(WithoutRanges(**nested));
      }
    }
    return stripped;
  }

  std::shared_ptr<const EventBatch> WithEventOfLastTurn(std::shared_ptr<const EventBatch> events) {
    if (events == nullptr || events->events.empty()) return events;
    auto more = std::make_shared<EventBatch>(*events);
    if (last_.has_value()) more->events.insert(more->events.begin(), *last_);
    last_ = events->events.back();
    return more;
  }

  const std::unique_ptr<StateMachine> machine_;
  const StoreMutants mutants_;
  const raft::Index known_;
  std::optional<Event> last_;
};

}  // namespace

std::unique_ptr<storage::StateMachine> Spoil(std::unique_ptr<storage::StateMachine> machine, StoreMutants mutants,
                                             raft::Index known) {
  const bool spoiled = mutants.ranges_skipped_in_replay || mutants.tombstone_lost_at_compacted ||
                       mutants.event_of_last_turn_again || mutants.hash_of_revision_before ||
                       mutants.one_member_differs || mutants.anonymous_is_root;
  if (!spoiled) return machine;
  return std::make_unique<SpoiledStateMachine>(std::move(machine), mutants, known);
}

}  // namespace regent::sim
