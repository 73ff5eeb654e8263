#include "storage/state/moving_store.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "storage/mvcc/compaction.h"

namespace regent::storage {
namespace {

// A source that is gone may have used revisions that the store lacks.
constexpr int64_t kRevisionsOfLostSource = 1'000'000'000;

absl::Status MalformedMove() { return absl::InvalidArgumentError("a command of the move is malformed"); }
absl::Status MoveWentOn() { return absl::AbortedError("the move has gone on in the meantime"); }

absl::Status CopyRevisions(const api::MoveRequest& command, const MoveSource& source, const MovingStore::Entry& entry) {
  const std::optional<SourceRevisions> revisions = RevisionsIn(command);
  if (!revisions.has_value()) return MalformedMove();
  const TtlOfLease ttl_of = source.is_kine ? TtlOfKineLease : TtlOfEtcdLease;
  REGENT_ASSIGN_OR_RETURN(const std::vector<int64_t> leases, ApplySourceRevisions(*revisions, entry.mvcc, ttl_of));
  for (const int64_t id : leases) entry.outcome.leases.push_back({LeaseChange::Kind::kGranted, {id}, ttl_of(id)});
  return absl::OkStatus();
}

absl::Status CopyCompaction(int64_t revision, const MovingStore::Entry& entry) {
  const int64_t from = entry.mvcc.counters().compacted;
  REGENT_RETURN_IF_ERROR(Compact(revision, entry.mvcc));
  entry.mvcc.Digest(static_cast<uint64_t>(DigestKind::kCompaction), {}, static_cast<uint64_t>(revision));
  entry.outcome.compactions.push_back({.from = from, .to = revision});
  return absl::OkStatus();
}

// A lease that has ended keeps its keys until their deletes arrive.
absl::Status CopyLeases(const api::MoveRequest& command, const MovingStore::Entry& entry) {
  const std::optional<LeaseTtls> changes = LeasesIn(command);
  if (!changes.has_value()) return MalformedMove();
  Leases& leases = entry.mvcc.leases();
  for (const auto& [id, ttl] : *changes) {
    bool has_keys = false;
    leases.VisitKeys(id, "", [&has_keys](std::string_view) {
      has_keys = true;
      return false;
    });
    if (ttl == 0 && has_keys) continue;
    if (leases.Contains(id)) {
      leases.Remove(id);
      entry.outcome.leases.push_back({LeaseChange::Kind::kRevoked, {id}});
    }
    if (ttl == 0) continue;
    leases.Grant(id, ttl);
    entry.outcome.leases.push_back({LeaseChange::Kind::kGranted, {id}, ttl});
  }
  entry.mvcc.Digest(static_cast<uint64_t>(DigestKind::kMove), command.data, 0);
  return absl::OkStatus();
}

// As on etcd, only a new password ends a user's tokens.
absl::Status CopyUsers(const api::MoveRequest& command, const MovingStore::Entry& entry) {
  std::optional<api::AuthState> users = UsersIn(command);
  if (!users.has_value()) return MalformedMove();
  for (const auto& [name, before] : entry.users.state().users) {
    const api::User* const after = users->FindUser(name);
    if (after == nullptr || after->password_hash != before->password_hash) continue;
    api::User kept = *after;
    kept.tokens_since = before->tokens_since;
    users->PutUser(name, std::move(kept));
  }
  entry.users.Replace(*std::move(users), entry.mvcc);
  return absl::OkStatus();
}

absl::Status CopyFromSource(const api::MoveRequest& command, const MoveSource& source,
                            const MovingStore::Entry& entry) {
  if (command.kind == MoveKind::kRevisions) return CopyRevisions(command, source, entry);
  if (command.kind == MoveKind::kCompaction) return CopyCompaction(command.number, entry);
  return command.kind == MoveKind::kLeases ? CopyLeases(command, entry) : CopyUsers(command, entry);
}

}  // namespace

void MovingStore::Load(const Engine& engine) {
  record_ = {};
  for (const std::string_view row : {kMoveStateRow, kMoveSourceRow, kMoveEvidenceRow}) {
    std::string value;
    CHECK(!engine.Get(row, &value) || ParseMoveRow(row, value, record_)) << "a row of the move is malformed";
  }
  is_changed_ = true;
}

void MovingStore::Publish() {
  if (!std::exchange(is_changed_, false)) return;
  published_.Store(state().phase == MovePhase::kNone ? nullptr : std::make_shared<const MoveRecord>(record_));
}

absl::Status MovingStore::Admit(const api::WriteRequest& request) const {
  if (state().TakesWrites()) return absl::OkStatus();
  if (std::holds_alternative<api::ArchiveRequest>(request))
    return absl::FailedPreconditionError(
        absl::StrCat("the cluster follows ", record_.source.name(), ": start the archive after regent move switch"));
  const auto* change = std::get_if<api::AuthRequest>(&request);
  if (change == nullptr || change->kind == api::AuthRequest::Kind::kLogin) return absl::OkStatus();
  if (record_.source.is_kine)
    return absl::FailedPreconditionError("etcdserver: the cluster follows kine: add users after regent move switch");
  return absl::FailedPreconditionError("etcdserver: the cluster follows etcd: change users and roles there");
}

bool MovingStore::Owe(int64_t revisions, const Entry& entry) {
  if (state().TakesWrites() || state().phase == MovePhase::kLeaving) return false;
  record_.owed_revisions = std::max(record_.owed_revisions, revisions);
  WriteState(entry);
  return true;
}

absl::StatusOr<int64_t> MovingStore::Execute(const api::MoveRequest& command, const Entry& entry) {
  const MoveKind kind = command.kind;
  const bool is_current = command.phase == static_cast<uint8_t>(state().phase) && command.fence == state().fence;
  const bool may_be_late = kind == MoveKind::kRevisions || kind == MoveKind::kReport || kind == MoveKind::kEvidence;
  if (!is_current && !may_be_late) return MoveWentOn();
  if (state().phase == MovePhase::kNone && kind != MoveKind::kSource) return MoveWentOn();
  switch (kind) {
    case MoveKind::kTransition:
      return ChangePhase(command, entry);
    case MoveKind::kSource:
      REGENT_RETURN_IF_ERROR(SetSource(command, entry));
      break;
    case MoveKind::kEvidence:
      REGENT_RETURN_IF_ERROR(SetRow(kMoveEvidenceRow, command.data, entry));
      break;
    case MoveKind::kReport:
      REGENT_RETURN_IF_ERROR(AddReport(command, entry));
      break;
    case MoveKind::kCheck:
      ++record_.check;
      record_.quiet_seconds = command.number;
      WriteState(entry);
      break;
    default:
      // A cluster whose copy differs still forwards, so it needs the source's permissions.
      if (!state().TakesCopies() && (kind != MoveKind::kUsers || state().phase != MovePhase::kDiffers))
        return MoveWentOn();
      REGENT_RETURN_IF_ERROR(CopyFromSource(command, record_.source, entry));
  }
  return 0;
}

absl::Status MovingStore::SetSource(const api::MoveRequest& command, const Entry& entry) {
  const bool is_start = state().phase == MovePhase::kNone;
  if (is_start && entry.has_archive) return ErrArchiveInMove();
  if (is_start && (entry.mvcc.revision() > 1 || entry.users.state().DiffersFrom({}))) {
    return absl::FailedPreconditionError(
        "this cluster has had keys or users, so it cannot get etcd's revisions: use a new cluster");
  }
  REGENT_RETURN_IF_ERROR(SetRow(kMoveSourceRow, command.data, entry));
  if (is_start) {
    record_.state.phase = MovePhase::kFirstCopy;
    record_.salt = static_cast<uint32_t>(command.number);
    entry.outcome.members_changed = true;
  }
  WriteState(entry);
  return absl::OkStatus();
}

absl::StatusOr<int64_t> MovingStore::ChangePhase(const api::MoveRequest& command, const Entry& entry) {
  const MovePhase from = state().phase, to = static_cast<MovePhase>(static_cast<uint8_t>(command.number));
  const std::optional<MoveState> after = AfterTransition(state(), {state(), to});
  if (!after.has_value()) return MoveWentOn();
  if (to == MovePhase::kLeaving) REGENT_RETURN_IF_ERROR(CheckWayBack(record_.source, entry.has_archive));
  if (!command.data.empty()) REGENT_RETURN_IF_ERROR(SetRow(kMoveSourceRow, command.data, entry));
  entry.outcome.members_changed = true;
  if (to == MovePhase::kNone) {
    record_ = {};
    for (const std::string_view row : {kMoveStateRow, kMoveSourceRow, kMoveEvidenceRow}) WriteRow(row, "", entry);
    return 0;
  }
  if (record_.source.is_kine && state().IsIncomplete()) record_.copied_revision = entry.mvcc.revision();
  if (record_.source.is_kine && to == MovePhase::kServing) record_.switched_revision = entry.mvcc.revision();
  record_.state = *after;
  if (from == MovePhase::kLeaving && to == MovePhase::kFollowing) record_.returned_fence = after->fence;
  int64_t skipped = 0;
  if (to == MovePhase::kServing)
    skipped = std::exchange(record_.owed_revisions, 0) + (from == MovePhase::kFollowing ? kRevisionsOfLostSource : 0);
  WriteState(entry);
  return skipped;
}

absl::Status MovingStore::AddReport(const api::MoveRequest& command, const Entry& entry) {
  const std::optional<MoveReport> report = ParseMoveReport(command.data);
  if (!report.has_value()) return MalformedMove();
  entry.outcome.move_reports.push_back(command.data);
  record_.compared += report->compared;
  record_.different += report->different;
  if (report->different > 0) record_.different_key = report->different_key;
  WriteState(entry);
  return absl::OkStatus();
}

absl::Status MovingStore::SetRow(std::string_view row, const std::string& value, const Entry& entry) {
  MoveRecord changed = record_;
  if (!ParseMoveRow(row, value, changed)) return MalformedMove();
  record_ = std::move(changed);
  WriteRow(row, value, entry);
  return absl::OkStatus();
}

// An empty value deletes the row.
void MovingStore::WriteRow(std::string_view row, const std::string& value, const Entry& entry) {
  value.empty() ? entry.mvcc.batch().Delete(row) : entry.mvcc.batch().Put(row, value);
  entry.mvcc.Digest(static_cast<uint64_t>(DigestKind::kMove), value, static_cast<uint8_t>(row.back()));
  is_changed_ = entry.outcome.move_changed = true;
}

}  // namespace regent::storage
