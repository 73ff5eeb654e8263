#include "storage/etcd_file/etcd_snapshot.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/contract/free_memory.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "raft/configuration.h"
#include "storage/cluster/configuration_row.h"
#include "storage/cluster/members.h"
#include "storage/cluster/move_rows.h"
#include "storage/engine/keys.h"
#include "storage/mvcc/event_row.h"
#include "storage/mvcc/leases.h"
#include "storage/mvcc/store_view.h"
#include "storage/state/auth_rows.h"

namespace regent::storage {
namespace {

constexpr size_t kPiecesReserve = 64 << 10;
constexpr uint64_t kFreedBytes = 1 << 20;  // at a time

const Engine& EngineOf(const View& view) {
  const auto* store_view = dynamic_cast<const StoreView*>(&view);
  CHECK(store_view != nullptr) << "a view of another store";
  return store_view->engine();
}

std::vector<std::string> BucketNames() { return {kEtcdBuckets.begin(), kEtcdBuckets.end()}; }

}  // namespace

EtcdSnapshot::EtcdSnapshot(std::shared_ptr<const View> view, Files& files, std::string folder,
                           const SortedRows::Options& options)
    : view_(std::move(view)),
      files_(files),
      folder_(std::move(folder)),
      store_(EngineOf(*view_).Iterate(std::string(1, kVersionRows + 1), Scope::kAll)),
      rows_(files, folder_ + "/rows", options) {}

EtcdSnapshot::~EtcdSnapshot() {
  const absl::Status removed = files_.RemoveEmptyFolder(folder_);
  LOG_IF(WARNING, !removed.ok()) << "cannot remove the folder of a snapshot: " << removed.message();
}

absl::StatusOr<std::unique_ptr<EtcdSnapshot>> EtcdSnapshot::Begin(std::shared_ptr<const View> view, Files& files,
                                                                  std::string folder,
                                                                  const SortedRows::Options& options) {
  REGENT_RETURN_IF_ERROR(files.CreateFolder(folder));
  std::unique_ptr<EtcdSnapshot> snapshot(new EtcdSnapshot(std::move(view), files, std::move(folder), options));
  REGENT_RETURN_IF_ERROR(CheckRoom(*snapshot->view_, files, snapshot->folder_, options));
  REGENT_RETURN_IF_ERROR(snapshot->CollectState());
  snapshot->store_->Seek(CountRow(""));  // the versions follow
  return snapshot;
}

absl::Status EtcdSnapshot::CheckRoom(const View& view, Files& files, const std::string& folder,
                                     const SortedRows::Options& options) {
  const auto bytes = static_cast<uint64_t>(std::max<int64_t>(view.logical_size(), 0));
  REGENT_ASSIGN_OR_RETURN(const uint64_t free, files.FreeBytes(folder));
  if (bytes > options.run_bytes && free < bytes + options.free_bytes_min) {
    return absl::ResourceExhaustedError("a snapshot needs " + std::to_string((bytes + options.free_bytes_min) >> 20) +
                                        " MiB of free disk space in the data directory of this member, which has " +
                                        std::to_string(free >> 20) + " MiB");
  }
  return absl::OkStatus();
}

absl::Status EtcdSnapshot::Add(EtcdBucket bucket, std::string_view key, std::string_view value) {
  std::string sorted(1, static_cast<char>(bucket));
  sorted.append(key);
  return rows_.Add(sorted, value);
}

absl::Status EtcdSnapshot::AddVersion(const EtcdRevision& revision, std::string_view value) {
  newest_ = std::max(newest_, revision.position.revision);
  return Add(EtcdBucket::kKey, EncodeEtcdRevision(revision), value);
}

// Calls `visit` with the rest of the row and the value, for all rows that begin with `prefix`.
template <typename Visit>
absl::Status EtcdSnapshot::ForEach(std::string_view prefix, Visit visit) {
  for (store_->Seek(prefix); store_->Valid() && store_->row().starts_with(prefix); store_->Next()) {
    tally_.Add(store_->row(), store_->value());
    REGENT_RETURN_IF_ERROR(visit(store_->row().substr(prefix.size()), store_->value()));
  }
  return absl::OkStatus();
}

// Everything except the versions. It is small, or in memory anyway.
absl::Status EtcdSnapshot::CollectState() {
  REGENT_RETURN_IF_ERROR(ForEach(kCountersRow, [this](std::string_view, std::string_view value) {
    counters_ = DecodeCounters(value);
    return absl::OkStatus();
  }));
  REGENT_RETURN_IF_ERROR(CollectMeta());
  REGENT_RETURN_IF_ERROR(CollectAlarmsAndVersion());
  REGENT_RETURN_IF_ERROR(CollectUsers());
  REGENT_RETURN_IF_ERROR(ForEach(kLeaseRows, [this](std::string_view id, std::string_view value) {
    const std::optional<int64_t> ttl = ParseLeaseTtl(value);
    CHECK(ttl.has_value()) << "the row of a lease is malformed";
    return Add(EtcdBucket::kLease, id, EncodeEtcdLease(static_cast<int64_t>(ReadBigEndian64(id)), *ttl));
  }));
  return CollectTombstones();
}

absl::Status EtcdSnapshot::CollectMeta() {
  REGENT_RETURN_IF_ERROR(Add(EtcdBucket::kMeta, "consistent_index", EncodeEtcdNumber(counters_.applied_index)));
  REGENT_RETURN_IF_ERROR(Add(EtcdBucket::kMeta, "term", EncodeEtcdNumber(counters_.applied_term)));
  if (counters_.compacted > 0) {
    const std::string compacted = EncodeEtcdRevision({.position = {counters_.compacted, 0}});
    REGENT_RETURN_IF_ERROR(Add(EtcdBucket::kMeta, "scheduledCompactRev", compacted));
    REGENT_RETURN_IF_ERROR(Add(EtcdBucket::kMeta, "finishedCompactRev", compacted));
  }
  raft::Configuration configuration;
  REGENT_RETURN_IF_ERROR(ForEach(kConfigurationRow, [&](std::string_view, std::string_view value) {
    const std::optional<raft::Entry> entry = ParseConfigurationRow(value);
    const auto decoded = entry.has_value() ? raft::DecodeConfigurationEntry(entry->data) : std::nullopt;
    CHECK(decoded.has_value()) << "the row of the configuration is malformed";
    configuration = decoded->configuration;
    return absl::OkStatus();
  }));
  REGENT_RETURN_IF_ERROR(Add(EtcdBucket::kMeta, "confState", EncodeEtcdConfiguration(configuration)));
  return CollectMembers(configuration);
}

// etcd 3.6 and 3.7 have the same rows, so a downgrade changes only the versions.
absl::Status EtcdSnapshot::CollectAlarmsAndVersion() {
  bool is_downgraded = false;
  REGENT_RETURN_IF_ERROR(ForEach(std::string(kSettingRows) + api::kDowngradeSetting, [&](auto, auto) {
    is_downgraded = true;
    return absl::OkStatus();
  }));
  MoveRecord move;
  REGENT_RETURN_IF_ERROR(ForEach(kMoveRows, [&](std::string_view part, std::string_view value) {
    CHECK(ParseMoveRow(std::string(kMoveRows).append(part), value, move)) << "a row of the move is malformed";
    return absl::OkStatus();
  }));
  REGENT_RETURN_IF_ERROR(ForEach(kAlarmRows, [&](std::string_view row, std::string_view) {
    const api::AlarmMember alarm{.member_id = ReadBigEndian64(row), .alarm = static_cast<api::AlarmType>(row[8])};
    const bool is_own_quota = move.state.phase == MovePhase::kLeaving && alarm.alarm == api::AlarmType::kNoSpace;
    return is_own_quota ? absl::OkStatus() : Add(EtcdBucket::kAlarm, EncodeEtcdAlarm(alarm), "");
  }));
  std::string version = is_downgraded ? api::kDowngradeVersion : api::kClusterVersion;
  // On the way back, the file is for the source, which must not accept writes before the cluster follows it.
  if (move.state.phase == MovePhase::kLeaving) {
    version = move.source.version.substr(0, move.source.version.find('.', 2)) + ".0";
    const api::AlarmMember fence{move.FenceId(move.state.fence), api::AlarmType::kCorrupt};
    REGENT_RETURN_IF_ERROR(Add(EtcdBucket::kAlarm, EncodeEtcdAlarm(fence), ""));
    // In these versions, the first alarm NOSPACE that is raised would replace the fence. Programs that judge the source lift both.
    if (version < "3.6" && move.evidence.evaluated.phase != MovePhase::kNone)
      REGENT_RETURN_IF_ERROR(Add(EtcdBucket::kAlarm, EncodeEtcdAlarm({fence.member_id, api::AlarmType::kNoSpace}), ""));
  }
  if (version >= "3.6") REGENT_RETURN_IF_ERROR(Add(EtcdBucket::kMeta, "storageVersion", version));
  REGENT_RETURN_IF_ERROR(Add(EtcdBucket::kCluster, "clusterVersion", version));
  return Add(EtcdBucket::kCluster, "downgrade", R"({"target-version":"","enabled":false})");
}

absl::Status EtcdSnapshot::CollectUsers() {
  StoredAuth auth;
  REGENT_RETURN_IF_ERROR(ForEach(kAuthRow, [&](std::string_view, std::string_view value) {
    const std::optional<StoredAuth> stored = ParseAuthRow(value);
    CHECK(stored.has_value()) << "the row of the authentication is malformed";
    auth = *stored;
    return Add(EtcdBucket::kAuth, "authEnabled", std::string(1, auth.enabled ? '\1' : '\0'));
  }));
  REGENT_RETURN_IF_ERROR(Add(EtcdBucket::kAuth, "authRevision", EncodeEtcdNumber(auth.revision)));
  REGENT_RETURN_IF_ERROR(ForEach(kRoleRows, [this](std::string_view name, std::string_view role) {
    return Add(EtcdBucket::kAuthRoles, name, role);
  }));
  return ForEach(kUserRows, [this](std::string_view name, std::string_view user) {
    return Add(EtcdBucket::kAuthUsers, name, user);
  });
}

absl::Status EtcdSnapshot::CollectMembers(const raft::Configuration& configuration) {
  REGENT_RETURN_IF_ERROR(ForEach(kMemberRows, [&](std::string_view id, std::string_view value) {
    std::optional<api::Member> member = ParseMemberRow(ReadBigEndian64(id), value);
    CHECK(member.has_value()) << "the row of a member is malformed";
    const auto& learners = configuration.learners;
    member->is_learner = std::find(learners.begin(), learners.end(), raft::NodeId{member->id}) != learners.end();
    return Add(EtcdBucket::kMembers, Hexadecimal(member->id), EncodeEtcdMember(*member));
  }));
  return ForEach(kRemovedMemberRows, [&](std::string_view id, std::string_view) {
    return Add(EtcdBucket::kMembersRemoved, Hexadecimal(ReadBigEndian64(id)), "removed");
  });
}

// The tombstones at the compacted revision. Their version rows may be purged, but their event rows remain.
absl::Status EtcdSnapshot::CollectTombstones() {
  if (counters_.compacted <= 0) return absl::OkStatus();
  for (store_->Seek(EventRow({counters_.compacted, 0})); store_->Valid() && store_->row()[0] == kEventRows;
       store_->Next()) {
    const Position position = PositionOfEventRow(store_->row());
    if (position.revision != counters_.compacted) break;
    const EventRecord event = DecodeEventRecord(position, store_->value());
    if (event.kind != EventKind::kDelete) continue;
    REGENT_RETURN_IF_ERROR(AddVersion({position, VersionKind::kTombstone}, api::EncodeKeyValue(event.key, "")));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> EtcdSnapshot::Collect(size_t bytes_max) {
  if (store_ == nullptr) return false;
  for (size_t bytes = 0; store_->Valid(); store_->Next()) {
    if (bytes >= bytes_max) return true;
    bytes += store_->row().size() + store_->value().size();
    tally_.Add(store_->row(), store_->value());
    if (store_->row()[0] == kVersionRows) REGENT_RETURN_IF_ERROR(CollectVersion());
  }
  REGENT_RETURN_IF_ERROR(tally_.Check());
  store_ = nullptr;
  // After a restore that raised the revision, no version has it. etcdutl takes the revision from the last row and would
  // raise the old one again, so add an empty row, as etcdutl does.
  const bool is_raised = counters_.revision > std::max<int64_t>(newest_, 1);
  if (is_raised) REGENT_RETURN_IF_ERROR(AddVersion({.position = {counters_.revision, 0}}, ""));
  REGENT_RETURN_IF_ERROR(rows_.Finish());
  REGENT_RETURN_IF_ERROR(PlanLayout());
  cursor_ = rows_.Read(RowCursor::Values::kWhole);
  pages_.reserve(kPiecesReserve);
  writer_ = std::make_unique<BoltWriter>(BucketNames(), layout_, &pages_);
  return false;
}

// Rows above the revision of the counters belong to an entry that is not complete yet.
absl::Status EtcdSnapshot::CollectVersion() {
  const std::string_view prefix = PrefixOfVersionRow(store_->row());
  const Position position = PositionOfVersionRow(store_->row());
  if (prefix != key_prefix_) {
    key_prefix_.assign(prefix);
    newest_compacted_ = true;
  }
  if (position.revision > counters_.revision) return absl::OkStatus();
  const bool tombstone = store_->value().empty();
  if (position.revision <= counters_.compacted && (!std::exchange(newest_compacted_, false) || tombstone)) {
    return absl::OkStatus();
  }
  return AddVersion({position, tombstone ? VersionKind::kTombstone : VersionKind::kValue},
                    api::EncodeKeyValue(KeyOfPrefix(prefix), store_->value()));
}

absl::Status EtcdSnapshot::PlanLayout() {
  BoltWriter plan(BucketNames());
  const std::unique_ptr<RowCursor> cursor = rows_.Read(RowCursor::Values::kSizesOnly);
  while (true) {
    REGENT_ASSIGN_OR_RETURN(const bool more, cursor->Next());
    if (!more) break;
    plan.Add(static_cast<size_t>(cursor->key()[0]), cursor->key().substr(1), cursor->value_bytes(), {});
  }
  layout_ = plan.Finish();
  return absl::OkStatus();
}

bool EtcdSnapshot::Free() {
  store_ = nullptr;
  view_ = nullptr;
  cursor_ = nullptr;
  FreeMemory(pages_);
  return rows_.Free(kFreedBytes);
}

absl::StatusOr<std::string> EtcdSnapshot::Read(size_t bytes_min) {
  CHECK(writer_ != nullptr) << "the rows are not collected yet";
  while (!complete_ && pages_.size() < bytes_min) {
    REGENT_ASSIGN_OR_RETURN(const bool more, cursor_->Next());
    if (more) {
      writer_->Add(static_cast<size_t>(cursor_->key()[0]), cursor_->key().substr(1), cursor_->value_bytes(),
                   cursor_->value());
      continue;
    }
    CHECK_EQ(writer_->Finish().pages, layout_.pages) << "the layout has changed";
    complete_ = true;
  }
  hash_.Add(pages_);
  std::string bytes = std::exchange(pages_, {});
  pages_.reserve(complete_ ? 0 : bytes.capacity());
  return bytes;
}

}  // namespace regent::storage
