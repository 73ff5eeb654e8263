#include "storage/state/state_machine.h"

#include <algorithm>
#include <atomic>
#include <set>
#include <type_traits>
#include <utility>
#include <variant>

#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "api/contract/permissions.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "raft/configuration.h"
#include "storage/cluster/archive_rows.h"
#include "storage/cluster/archived_settings.h"
#include "storage/cluster/cluster_state.h"
#include "storage/disk/formats.h"
#include "storage/mvcc/clock_revision.h"
#include "storage/mvcc/compaction.h"
#include "storage/mvcc/kv_writer.h"
#include "storage/mvcc/mvcc.h"
#include "storage/mvcc/published.h"
#include "storage/mvcc/store_view.h"
#include "storage/mvcc/txn_work.h"
#include "storage/state/meta_rows.h"
#include "storage/state/moving_store.h"
#include "storage/state/quota.h"
#include "storage/state/users.h"

namespace regent::storage {
namespace {

template <typename... Requests>
bool IsOneOf(const api::WriteRequest& request) {
  return (std::holds_alternative<Requests>(request) || ...);
}

// The requests that an alarm CORRUPT blocks. As in etcd, changes of members are allowed, so that an operator can repair
// the cluster.
bool ChangesKeysOrLeases(const api::WriteRequest& request) {
  return IsOneOf<api::PutRequest, api::DeleteRangeRequest, api::TxnRequest, api::CompactionRequest,
                 api::LeaseGrantRequest, api::LeaseRevokeRequest, api::LeaseExpiryRequest>(request);
}

class Machine final : public StateMachine {
 public:
  Machine(std::shared_ptr<Engine> engine, const StateMachineOptions& options) : options_(options) {
    Load(std::move(engine));
  }

  ApplyOutcome Apply(std::span<const raft::Entry> turn, const WantsPrevious& wants_previous) override;

  raft::Index applied() const override { return {mvcc_->counters().applied_index}; }
  raft::Term applied_term() const override { return {mvcc_->counters().applied_term}; }
  std::shared_ptr<const View> view() const override { return view_.Load(); }
  std::shared_ptr<const api::AuthState> auth() const override { return users_.published(); }
  std::shared_ptr<const MoveRecord> move_record() const override { return move_.published(); }
  uint32_t settings_checksum() const override { return settings_checksum_.load(); }

  std::vector<LeaseInfo> Leases() const override;
  std::optional<LeaseInfo> FindLease(api::LeaseId id) const override;
  void VisitLeaseKeys(api::LeaseId id, api::VisitKey visit) const override {
    mvcc_->leases().VisitKeys(id.value, "", visit);
  }
  std::vector<api::AlarmMember> Alarms() const override { return {alarms_.begin(), alarms_.end()}; }
  std::vector<api::Member> Members() const override { return cluster_->Members(); }
  std::set<uint64_t> RemovedMembers() const override { return cluster_->removed_members(); }
  std::map<uint64_t, raft::LogEnd> LeftBehind() const override { return cluster_->left_behind(); }
  std::map<std::string, std::string> Settings() const override { return cluster_->settings(); }
  std::vector<api::VotersRequest> VoterChanges() const override { return cluster_->VoterChanges(); }
  std::vector<api::Admission> Admissions() const override { return cluster_->Admissions(); }

  std::optional<PurgePlan> PlanPurge(const View& view, size_t events_max) const override;
  void RunPurge(const PurgePlan& plan) override;

  const ClusterFormat& command_format() const override { return format_; }
  std::optional<raft::Entry> configuration() const override { return cluster_->configuration(); }
  absl::StatusOr<raft::Index> Flush() override;
  absl::StatusOr<SnapshotFacts> Checkpoint(const std::string& folder) override;
  void Replace(std::shared_ptr<Engine> engine) override { Load(std::move(engine)); }
  absl::StatusOr<raft::Index> PersistedApplied() const override;
  std::shared_ptr<EngineSpace> space() const override {
    const std::shared_ptr<Engine> engine = engine_.Load();
    return {engine, engine->space()};
  }
  uint64_t digest() const override { return mvcc_->counters().digest; }

 private:
  using Result = absl::StatusOr<api::WriteResult>;

  void ApplyEntry(const raft::Entry& entry, ApplyOutcome& outcome);
  Command Read(const raft::Entry& entry, std::string_view command) const;
  void ApplyConfiguration(const raft::Entry& entry, ApplyOutcome& outcome);
  Result ApplyCommand(const Command& command, raft::Term term, ApplyOutcome& outcome);
  absl::Status RefusedByAlarm(const api::WriteRequest& request) const;
  template <typename Write>
  Result WriteKeys(ApplyOutcome& outcome, Write write);
  Result Execute(const api::PutRequest& request, ApplyOutcome& outcome) {
    return WriteKeys(outcome, [&](KvWriter& writer) { return writer.Put(request); });
  }
  Result Execute(const api::DeleteRangeRequest& request, ApplyOutcome& outcome) {
    return WriteKeys(outcome, [&](KvWriter& writer) { return writer.DeleteRange(request); });
  }
  Result Execute(const api::TxnRequest& request, ApplyOutcome& outcome) {
    if (format_.number >= kWorkLimitFormat && HasRanges(request))
      REGENT_RETURN_IF_ERROR(CheckWork(request, mvcc_->rows(), mvcc_->counts().tree(), mvcc_->newest()));
    return WriteKeys(outcome, [&](KvWriter& writer) { return writer.Txn(request); });
  }
  Result Execute(const api::CompactionRequest& request, ApplyOutcome& outcome);
  Result Execute(const api::LeaseGrantRequest& request, ApplyOutcome& outcome);
  Result Execute(const api::LeaseRevokeRequest& request, ApplyOutcome& outcome);
  Result Execute(const api::LeaseExpiryRequest& request, ApplyOutcome& outcome);
  Result Execute(const api::LeaseCheckpointRequest& request, ApplyOutcome& outcome);
  Result Execute(const api::AlarmRequest& request, ApplyOutcome& outcome);
  Result Execute(const api::FormatRaiseRequest& request, ApplyOutcome& outcome);
  Result Execute(const api::RecoveryRequest& request, ApplyOutcome& outcome);
  Result Execute(const api::IncidentRequest& request, ApplyOutcome& outcome);
  Result Execute(const api::AuthRequest& request, ApplyOutcome& outcome) {
    return users_.Execute(request, *mvcc_, outcome.logins);
  }
  Result Execute(const api::ArchiveRequest& request, ApplyOutcome& outcome) {
    const uint64_t users = UsersAndSettingsVersion(users_.state(), settings_checksum());
    REGENT_RETURN_IF_ERROR(ApplyArchiveRequest(request, users, archive_, *mvcc_));
    outcome.archive_changed = true;
    return api::MembersResult{.revision = {mvcc_->revision()}};
  }
  Result Execute(const api::MoveRequest& request, ApplyOutcome& outcome) {
    REGENT_ASSIGN_OR_RETURN(const int64_t skipped,
                            move_.Execute(request, {*mvcc_, users_, outcome, archive_.timeline != 0}));
    if (skipped > 0) SkipRevisions(skipped, /*unix_seconds=*/0, outcome);
    return api::MembersResult{.revision = {mvcc_->revision()}};
  }
  template <typename ClusterRequest>  // all others
  Result Execute(const ClusterRequest& request, ApplyOutcome& outcome);
  Result ShowMembers() const { return api::MembersResult{.revision = {mvcc_->revision()}, .members = Members()}; }
  void SetAlarm(const api::AlarmMember& alarm, bool active, ApplyOutcome& outcome);
  void EndAutomaticAlarms(ApplyOutcome& outcome);
  void MarkAlarms(bool automatic, ApplyOutcome& outcome);
  bool HasAutomaticAlarm() const { return cluster_->settings().contains(kAutomaticAlarmRecord); }
  void SkipRevisions(int64_t count, int64_t unix_seconds, ApplyOutcome& outcome);
  void RecordTerm(const raft::Entry& entry, ApplyOutcome& outcome);
  void RecordFingerprint(const raft::Entry& entry, ApplyOutcome& outcome);
  void AdoptSettings();
  // A recovery or a forced cluster may have lost the removal of a lease's checkpoint. Both remove members.
  uint64_t CheckpointEra() const { return cluster_->removed_members().size(); }
  Result RaiseWriteFence(const std::string& value, ApplyOutcome& outcome);
  bool HasAlarm(api::AlarmType type) const;
  int64_t LogicalBytes() const;
  void Digest(DigestKind kind, uint64_t first, uint64_t second);
  void Publish();
  void Load(std::shared_ptr<Engine> engine);

  const StateMachineOptions options_;
  Published<Engine> engine_;
  std::optional<Mvcc> mvcc_;
  std::set<api::AlarmMember> alarms_;
  std::optional<ClusterState> cluster_;
  ClusterFormat format_;
  Users users_;
  ArchiveState archive_;
  MovingStore move_;
  int64_t quota_bytes_ = 0;
  uint64_t write_fence_ = 0;
  std::atomic<uint32_t> settings_checksum_ = 0;
  raft::Term fingerprinted_term_;  // the newest one
  raft::Term term_;                // of the entry that is being applied
  std::shared_ptr<SharedState> shared_;
  Published<const View> view_;
};

ApplyOutcome Machine::Apply(std::span<const raft::Entry> turn, const WantsPrevious& wants_previous) {
  ApplyOutcome outcome;
  if (turn.empty()) return outcome;
  mvcc_->BeginTurn(wants_previous);
  for (const raft::Entry& entry : turn) {
    CHECK_EQ(entry.index.value, mvcc_->counters().applied_index + 1) << "entries to apply are not contiguous";
    ApplyEntry(entry, outcome);
  }
  outcome.events = mvcc_->EndTurn();
  Publish();
  return outcome;
}

void Machine::ApplyEntry(const raft::Entry& entry, ApplyOutcome& outcome) {
  term_ = entry.term;
  const uint8_t format = format_.number;
  const uint64_t era = CheckpointEra();
  if (entry.type == raft::EntryType::kConfiguration) {
    ApplyConfiguration(entry, outcome);
  } else if (!entry.data.empty()) {
    const Command command = Read(entry, entry.data);
    mvcc_->BeginEntry(SizeOf(command.body), 3 * entry.data.size() + 1024);
    const auto* expiry = std::get_if<api::LeaseExpiryRequest>(&command.body);
    outcome.answers.push_back({.request = command.request,
                               .result = ApplyCommand(command, entry.term, outcome),
                               .kind = command.body.index(),
                               .count = expiry == nullptr ? 1 : expiry->ids.size(),
                               .name = command.caller.name.id,
                               .index = entry.index.value});
    if (format_.number >= kFingerprintsFormat && entry.term != fingerprinted_term_) RecordFingerprint(entry, outcome);
  }
  if (format_.number >= kRepairsFormat && (format < kRepairsFormat || entry.term != applied_term()))
    RecordTerm(entry, outcome);
  if (write_fence_ > entry.index.value) {  // a restore has brought it from another log
    cluster_->Set({.name = kWriteFenceRecord, .value = ""});
    outcome.members_changed = true;
  }
  if (era != CheckpointEra()) outcome.leases.push_back({.kind = LeaseChange::Kind::kAllCheckpointsEnd, .id = {}});
  if (outcome.members_changed) AdoptSettings();
  mvcc_->EndEntry(entry.index.value, entry.term.value);
}

void Machine::AdoptSettings() {
  quota_bytes_ = QuotaOf(options_.quota_bytes, options_.quota_is_default, cluster_->settings());
  write_fence_ = static_cast<uint64_t>(NumberIn(cluster_->settings(), kWriteFenceRecord));
  settings_checksum_ = ChecksumOfSettings(ArchivedSettings(cluster_->settings(), cluster_->Members(), format_.number));
}

// A fence ahead of the log would stop all named writes.
Machine::Result Machine::RaiseWriteFence(const std::string& value, ApplyOutcome& outcome) {
  const auto fence = static_cast<uint64_t>(NumberIn({{kWriteFenceRecord, value}}, kWriteFenceRecord));
  if (fence > applied().value + 1) return api::ErrTimeoutDueToConnectionLost();
  if (fence > write_fence_) {
    cluster_->Set({.name = kWriteFenceRecord, .value = value});
    outcome.members_changed = true;
  }
  return api::MembersResult{.revision = {mvcc_->revision()}};
}

void Machine::RecordTerm(const raft::Entry& entry, ApplyOutcome& outcome) {
  cluster_->Set(WithTerm(cluster_->settings(), {.first = entry.index, .term = entry.term}));
  outcome.members_changed = true;
}

void Machine::RecordFingerprint(const raft::Entry& entry, ApplyOutcome& outcome) {
  cluster_->Set(WithFingerprint(cluster_->settings(), entry));
  fingerprinted_term_ = entry.term;
  outcome.members_changed = true;
}

// A member that skipped a command would differ from the others, so it stops instead.
Command Machine::Read(const raft::Entry& entry, std::string_view command) const {
  CHECK(FormatOf(command) <= options_.command_format_max)
      << "entry " << entry.index.value << " needs command format " << int{FormatOf(command)}
      << ", but this program reads formats up to " << int{options_.command_format_max}
      << ": start the version of Regent that the other members run";
  absl::StatusOr<Command> decoded = DecodeCommand(command);
  CHECK(decoded.ok()) << "entry " << entry.index.value << " of term " << entry.term.value << ": " << decoded.status();
  return *std::move(decoded);
}

// A configuration is in effect since it was appended. Applying it makes it and the changed member visible to clients.
//
// A change of voters takes two entries: a joint configuration, then the final one. The command that requested the
// change is in the first entry, but it is applied and answered with the last one. The reason: a removed member, and the
// client that removed it, may shut the member down as soon as they learn of the removal, while the others still need
// its vote. Example, {1, 2} to {2}: the joint entry is committed, and member 1 is shut down before member 2 has the
// final entry.
void Machine::ApplyConfiguration(const raft::Entry& entry, ApplyOutcome& outcome) {
  const std::optional<raft::ConfigurationEntry> decoded = raft::DecodeConfigurationEntry(entry.data);
  CHECK(decoded.has_value()) << "entry " << entry.index.value << " holds no configuration";
  std::string context = decoded->context;
  if (context.empty() && cluster_->configuration().has_value()) {
    const std::optional<raft::ConfigurationEntry> before =
        raft::DecodeConfigurationEntry(cluster_->configuration()->data);
    if (before->configuration.joint()) context = before->context;
  }
  cluster_->SetConfiguration(entry);
  outcome.members_changed = true;
  if (context.empty() || decoded->configuration.joint()) return;
  const Command command = Read(entry, context);
  Result result = std::visit([&](const auto& request) { return Execute(request, outcome); }, command.body);
  outcome.answers.push_back({.request = command.request, .result = std::move(result), .kind = command.body.index()});
}

// A request over the quota is applied nevertheless, because the quota of other members may differ.
Machine::Result Machine::ApplyCommand(const Command& command, raft::Term term, ApplyOutcome& outcome) {
  if (absl::Status refused = RefusedByAlarm(command.body); !refused.ok()) return refused;
  if (command.leader_term != 0 && command.leader_term != term.value) return api::ErrLeaderChanged();
  if (command.caller.name.id != 0 && command.caller.name.born < write_fence_) return api::ErrWriteNotRun();
  if (const auto* fence = std::get_if<api::SettingRequest>(&command.body);
      fence != nullptr && fence->name == kWriteFenceRecord)
    return RaiseWriteFence(fence->value, outcome);
  if (!move_.state().TakesWrites() && ChangesKeysOrLeases(command.body)) return api::ErrMoving();
  REGENT_RETURN_IF_ERROR(move_.Admit(command.body));
  const auto keys_of = [this](api::LeaseId id, api::VisitKey visit) { VisitLeaseKeys(id, visit); };
  REGENT_RETURN_IF_ERROR(api::AuthorizeWrite(users_.state(), command.caller, command.body, keys_of));
  const auto* publish = std::get_if<api::MemberPublishRequest>(&command.body);
  if (publish != nullptr && !publish->key.empty() && publish->id != command.request.node) {
    return absl::PermissionDeniedError("only the member itself can publish its key");
  }
  const bool fits = FitsQuota(command.body, LogicalBytes(), quota_bytes_);
  Result result = std::visit([&](const auto& request) { return Execute(request, outcome); }, command.body);
  if (fits || !result.ok()) return result;
  outcome.over_quota = true;
  return api::ErrNoSpace();
}

template <typename Write>
Machine::Result Machine::WriteKeys(ApplyOutcome& outcome, Write write) {
  const size_t left = options_.result_bytes_max - std::min(options_.result_bytes_max, outcome.result_bytes);
  KvWriter writer(*mvcc_, outcome.operations, std::max(left, api::kSmallResponseBytes));
  Result result = write(writer);
  if (!writer.result_bytes().has_value()) return api::ErrResponseDropped();
  outcome.result_bytes += *writer.result_bytes();
  return result;
}

absl::Status Machine::RefusedByAlarm(const api::WriteRequest& request) const {
  if (alarms_.empty()) return absl::OkStatus();
  if (HasAlarm(api::AlarmType::kCorrupt) && ChangesKeysOrLeases(request)) return api::ErrCorrupt();
  if (HasAlarm(api::AlarmType::kNoSpace) && QuotaCost(request) > 0) return api::ErrNoSpace();
  return absl::OkStatus();
}

bool Machine::HasAlarm(api::AlarmType type) const {
  for (const api::AlarmMember& alarm : alarms_) {
    if (alarm.alarm == type) return true;
  }
  return false;
}

int64_t Machine::LogicalBytes() const {
  return mvcc_->counters().size + kLeaseBytes * static_cast<int64_t>(mvcc_->leases().ttls().size());
}

Machine::Result Machine::Execute(const api::CompactionRequest& request, ApplyOutcome& outcome) {
  const int64_t from = mvcc_->counters().compacted;
  if (absl::Status status = Compact(request.revision.value, *mvcc_); !status.ok()) return status;
  Digest(DigestKind::kCompaction, static_cast<uint64_t>(request.revision.value), 0);
  outcome.compactions.push_back({.from = from, .to = request.revision.value});
  outcome.operations.ranges += 1;  // etcd reads the revision this way
  return api::CompactionResult{.revision = {mvcc_->revision()}};
}

Machine::Result Machine::Execute(const api::LeaseGrantRequest& request, ApplyOutcome& outcome) {
  if (request.id.value == 0) return api::ErrLeaseNotFound();
  if (request.ttl > api::kLeaseTtlSecondsMax) return api::ErrLeaseTtlTooLarge();
  if (mvcc_->leases().Contains(request.id.value)) return api::ErrLeaseExists();
  mvcc_->leases().Grant(request.id.value, request.ttl);
  Digest(DigestKind::kGrant, static_cast<uint64_t>(request.id.value), static_cast<uint64_t>(request.ttl));
  outcome.leases.push_back({.kind = LeaseChange::Kind::kGranted, .id = request.id, .ttl = request.ttl});
  return api::LeaseGrantResult{.revision = {mvcc_->revision()}, .id = request.id, .ttl = request.ttl};
}

Machine::Result Machine::Execute(const api::LeaseRevokeRequest& request, ApplyOutcome& outcome) {
  Result result = KvWriter(*mvcc_, outcome.operations).Revoke(request.id);
  if (!result.ok()) return result;
  Digest(DigestKind::kRevoke, static_cast<uint64_t>(request.id.value), 0);
  outcome.leases.push_back({.kind = LeaseChange::Kind::kRevoked, .id = request.id});
  return result;
}

Machine::Result Machine::Execute(const api::LeaseExpiryRequest& request, ApplyOutcome& outcome) {
  for (const api::LeaseId id : request.ids) {
    const Result revoked = Execute(api::LeaseRevokeRequest{.id = id}, outcome);
    CHECK(revoked.ok() || revoked.status() == api::ErrLeaseNotFound()) << revoked.status();
    mvcc_->EndRevision();
  }
  return api::LeaseExpiryResult{.revision = {mvcc_->revision()}};
}

Machine::Result Machine::Execute(const api::LeaseCheckpointRequest& request, ApplyOutcome& outcome) {
  for (const auto& [id, remaining] : request.leases) {
    if (!mvcc_->leases().Checkpoint(id.value, remaining, CheckpointEra())) continue;
    Digest(DigestKind::kLeaseCheckpoint, static_cast<uint64_t>(id.value), static_cast<uint64_t>(remaining));
    outcome.leases.push_back({.kind = LeaseChange::Kind::kCheckpoint, .id = id, .ttl = remaining});
  }
  return api::LeaseExpiryResult{.revision = {mvcc_->revision()}};
}

// As in etcd, an activation returns the alarm even if it was active already; a deactivation returns it only if it was
// active.
Machine::Result Machine::Execute(const api::AlarmRequest& request, ApplyOutcome& outcome) {
  api::AlarmResult result{.revision = {mvcc_->revision()}};
  const api::AlarmMember alarm{.member_id = request.member_id, .alarm = request.alarm};
  switch (request.action) {
    case api::AlarmAction::kGet:
      for (const api::AlarmMember& active : alarms_) {
        if (request.alarm == api::AlarmType::kNone || active.alarm == request.alarm) result.alarms.push_back(active);
      }
      break;
    case api::AlarmAction::kActivate:
      if (request.alarm == api::AlarmType::kNone) break;
      // The alarm of a client stays until a client ends it.
      if (request.alarm == api::AlarmType::kNoSpace && !(request.automatic && HasAlarm(request.alarm)))
        MarkAlarms(request.automatic, outcome);
      SetAlarm(alarm, true, outcome);
      result.alarms.push_back(alarm);
      break;
    case api::AlarmAction::kDeactivate:
      if (request.automatic) EndAutomaticAlarms(outcome);
      if (request.automatic || !alarms_.contains(alarm)) break;
      SetAlarm(alarm, false, outcome);
      result.alarms.push_back(alarm);
      break;
  }
  return result;
}

template <typename ClusterRequest>
Machine::Result Machine::Execute(const ClusterRequest& request, ApplyOutcome& outcome) {
  if constexpr (std::is_void_v<decltype(cluster_->Execute(request))>) {
    cluster_->Execute(request);
  } else {
    REGENT_RETURN_IF_ERROR(cluster_->Execute(request));
  }
  outcome.members_changed = true;
  return ShowMembers();
}

Machine::Result Machine::Execute(const api::FormatRaiseRequest& request, ApplyOutcome& outcome) {
  mvcc_->Digest(static_cast<uint64_t>(DigestKind::kFormatRaise), request.version, request.format);
  if (request.format > format_.number) {
    format_ = {.number = request.format, .version = request.version};
    mvcc_->batch().Put(kFormatRow, EncodeFormatRow(format_));
    outcome.members_changed = true;
  }
  return ShowMembers();
}

// A lost member cannot withdraw its alarm when it has disk space again.
Machine::Result Machine::Execute(const api::RecoveryRequest& request, ApplyOutcome& outcome) {
  cluster_->Execute(request);
  outcome.members_changed = true;
  for (const uint64_t id : request.lost) SetAlarm({.member_id = id, .alarm = api::AlarmType::kNoSpace}, false, outcome);
  SkipRevisions(request.revisions, request.unix_seconds, outcome);
  return ShowMembers();
}

// Revisions that were skipped in a later term than the lost entry's were skipped after the loss.
Machine::Result Machine::Execute(const api::IncidentRequest& request, ApplyOutcome& outcome) {
  cluster_->Execute(request);
  outcome.members_changed = true;
  const auto raised_in = static_cast<uint64_t>(NumberIn(cluster_->settings(), kRaisedRecord));
  if (request.revisions > 0 && request.term >= raised_in) {
    cluster_->Set({.name = kRaisedRecord, .value = std::to_string(term_.value)});
    SkipRevisions(request.revisions, request.unix_seconds, outcome);
  }
  return ShowMembers();
}

// A cluster without a quorum must be able to recover whatever its clock shows. If that clock is behind, `count` applies.
void Machine::SkipRevisions(int64_t count, int64_t unix_seconds, ApplyOutcome& outcome) {
  if (move_.Owe(count, {*mvcc_, users_, outcome})) return;
  const int64_t to_clock = ClockRevision(static_cast<double>(unix_seconds)) - mvcc_->revision();
  mvcc_->SkipRevisions(format_.number >= kSafeRestoresFormat && to_clock > 0 ? to_clock : count);
  const int64_t from = mvcc_->counters().compacted;
  const int64_t to = mvcc_->revision();
  if (Compact(to, *mvcc_).ok()) outcome.compactions.push_back({.from = from, .to = to});
}

void Machine::EndAutomaticAlarms(ApplyOutcome& outcome) {
  if (!HasAutomaticAlarm()) return;
  for (const api::AlarmMember& alarm : Alarms()) {
    if (alarm.alarm == api::AlarmType::kNoSpace) SetAlarm(alarm, false, outcome);
  }
}

void Machine::MarkAlarms(bool automatic, ApplyOutcome& outcome) {
  if (automatic == HasAutomaticAlarm()) return;
  cluster_->Set({.name = kAutomaticAlarmRecord, .value = automatic ? "on" : ""});
  outcome.members_changed = true;
}

void Machine::SetAlarm(const api::AlarmMember& alarm, bool active, ApplyOutcome& outcome) {
  const bool changed = active ? alarms_.insert(alarm).second : alarms_.erase(alarm) > 0;
  if (!changed) return;
  const std::string row = AlarmRow(alarm.member_id, static_cast<uint8_t>(alarm.alarm));
  if (active) {
    mvcc_->batch().Put(row, "");
  } else {
    mvcc_->batch().Delete(row);
  }
  Digest(active ? DigestKind::kAlarmOn : DigestKind::kAlarmOff, alarm.member_id, static_cast<uint64_t>(alarm.alarm));
  outcome.alarms_changed = true;
  if (!HasAlarm(api::AlarmType::kNoSpace)) MarkAlarms(false, outcome);
}

void Machine::Digest(DigestKind kind, uint64_t first, uint64_t second) {
  mvcc_->Digest(static_cast<uint64_t>(kind), {}, first);
  mvcc_->Digest(static_cast<uint64_t>(kind), {}, second);
}

// Publishes the view before the compacted revision. Otherwise a reader of the current revision could get a view that is
// older than the compaction and fail with ErrCompacted.
void Machine::Publish() {
  move_.Publish();
  view_.Store(std::make_shared<const StoreView>(engine_.Load(), shared_, mvcc_->counts().Publish(), mvcc_->counters(),
                                                LogicalBytes()));
  shared_->compacted = mvcc_->counters().compacted;
}

std::vector<LeaseInfo> Machine::Leases() const {
  std::vector<LeaseInfo> leases;
  leases.reserve(mvcc_->leases().ttls().size());
  for (const auto& [id, ttl] : mvcc_->leases().ttls()) leases.push_back({.id = {id}, .ttl = ttl});
  mvcc_->leases().VisitCheckpoints(CheckpointEra(), [&leases](int64_t id, int64_t remaining) {
    std::ranges::lower_bound(leases, id, {}, [](const LeaseInfo& one) { return one.id.value; })->remaining = remaining;
  });
  return leases;
}

std::optional<LeaseInfo> Machine::FindLease(api::LeaseId id) const {
  const auto found = mvcc_->leases().ttls().find(id.value);
  if (found == mvcc_->leases().ttls().end()) return std::nullopt;
  return LeaseInfo{.id = id, .ttl = found->second};
}

std::optional<PurgePlan> Machine::PlanPurge(const View& view, size_t events_max) const {
  const auto* store_view = dynamic_cast<const StoreView*>(&view);
  CHECK(store_view != nullptr) << "a view of another store";
  return MakePurgePlan(store_view->engine(), view.compacted().value, events_max);
}

void Machine::RunPurge(const PurgePlan& plan) {
  const std::shared_ptr<Engine> engine = engine_.Load();
  if (plan.generation != engine->generation()) return;
  CarryOut(plan, *engine, mvcc_->counts());
}

absl::StatusOr<raft::Index> Machine::Flush() {
  const std::shared_ptr<Engine> engine = engine_.Load();
  if (absl::Status status = engine->Flush(); !status.ok()) return status;
  return PersistedApplied();
}

absl::StatusOr<raft::Index> Machine::PersistedApplied() const {
  const std::optional<std::string> row = engine_.Load()->GetPersisted(kCountersRow);
  return raft::Index{row.has_value() ? DecodeCounters(*row).applied_index : 0};
}

absl::StatusOr<SnapshotFacts> Machine::Checkpoint(const std::string& folder) {
  const std::shared_ptr<Engine> engine = engine_.Load();
  return MakeSnapshot(*engine, folder);
}

void Machine::Load(std::shared_ptr<Engine> engine) {
  cluster_.reset();
  mvcc_.reset();  // it refers to the old engine
  engine_.Store(engine);
  mvcc_.emplace(*engine, options_);
  alarms_ = LoadAlarms(*engine);
  cluster_.emplace(*engine, *mvcc_);
  format_ = LoadFormat(*engine);
  users_.Load(*engine, options_);
  archive_ = LoadArchive(*engine);
  move_.Load(*engine);
  AdoptSettings();
  const std::vector<TermFingerprint> fingerprints = FingerprintsIn(cluster_->settings());
  fingerprinted_term_ = fingerprints.empty() ? raft::Term() : fingerprints.back().term;
  const absl::Status readable = CheckReadable(format_, options_.command_format_max);
  CHECK(readable.ok()) << readable.message();
  shared_ = std::make_shared<SharedState>();
  shared_->compacted = mvcc_->counters().compacted;  // before any reader can get the view
  Publish();
}

}  // namespace

std::vector<std::string> StateMachine::LeaseKeys(api::LeaseId id) const {
  std::vector<std::string> keys;
  VisitLeaseKeys(id, [&keys](std::string_view key) {
    keys.emplace_back(key);
    return true;
  });
  return keys;
}

absl::StatusOr<std::unique_ptr<StateMachine>> StateMachine::Open(std::shared_ptr<Engine> engine,
                                                                 StateMachineOptions options) {
  REGENT_RETURN_IF_ERROR(CheckReadable(LoadFormat(*engine), options.command_format_max));
  return std::make_unique<Machine>(std::move(engine), options);
}

}  // namespace regent::storage
