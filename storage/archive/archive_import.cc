#include "storage/archive/archive_import.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "api/contract/status_macros.h"
#include "storage/cluster/format_row.h"
#include "storage/disk/formats.h"
#include "storage/mvcc/compaction.h"
#include "storage/state/auth_rows.h"
#include "storage/state/import_writer.h"

namespace regent::storage {
namespace {

constexpr size_t kArchiveTurnBytes = 4 << 20;

// Writes the rows that a store has after a compaction and its purge: one version of each key, and no events. So the keys can
// come in their own order, which is also the fastest for the engine.
class CompactedStoreWriter {
 public:
  CompactedStoreWriter(Engine& engine, int64_t revision) : engine_(engine), writer_(engine) { mvcc_.SkipTo(revision); }

  absl::Status Add(const ArchivedChange& live) {
    mvcc_.batch().Put(VersionRow(live.key, live.position), live.rest);
    mvcc_.counts().Created(live.key);
    mvcc_.counters().size += VersionWeight(live.key.size(), live.rest.size());
    mvcc_.Digest(static_cast<uint64_t>(EventKind::kCreate), {}, live.hash);
    if (const int64_t lease = live.kv.lease.value; lease != 0) {
      mvcc_.leases().Attach(lease, live.key);
      int64_t& ttl = ttls_.try_emplace(lease, live.ttl).first->second;
      ttl = std::max(ttl, live.ttl);
    }
    if (mvcc_.batch().size_bytes() < kArchiveTurnBytes) return absl::OkStatus();
    REGENT_RETURN_IF_ERROR(CheckSpace());
    writer_.NextTurn();
    return absl::OkStatus();
  }

  absl::Status Finish(const api::AuthState& users, const std::string& version) {
    REGENT_RETURN_IF_ERROR(CheckSpace());
    writer_.NextTurn();
    for (const auto& [lease, archived_ttl] : ttls_) {
      const int64_t ttl = archived_ttl < 0 ? kLostLeaseSeconds : archived_ttl;
      mvcc_.leases().Grant(lease, ttl);
      mvcc_.Digest(static_cast<uint64_t>(DigestKind::kGrant), {}, static_cast<uint64_t>(ttl));
    }
    if (users.DiffersFrom({}) || !users.users.empty() || !users.roles.empty()) {
      WriteAuth({}, users, mvcc_);
      mvcc_.batch().Put(kFormatRow, EncodeFormatRow({.number = kAuthFormat, .version = version}));
    }
    REGENT_RETURN_IF_ERROR(RaiseRevision(0, mvcc_));
    writer_.Finish();
    return absl::OkStatus();
  }

 private:
  // On a full disk, the engine would end the process.
  absl::Status CheckSpace() const {
    if (engine_.space() == nullptr) return absl::OkStatus();
    const EngineSpace::Use use = engine_.space()->Measure();
    if (use.spare_bytes >= static_cast<int64_t>(mvcc_.batch().size_bytes()) && use.free_bytes >= kFreeAfterImport)
      return absl::OkStatus();
    return absl::ResourceExhaustedError(
        "the disk of the data directory has too little free space for the restored data");
  }

  Engine& engine_;
  ImportWriter writer_;
  Mvcc& mvcc_ = writer_.mvcc();
  std::map<int64_t, int64_t> ttls_;
};

// A snapshot file orders the keys by their positions, so the store could not export two with the same one.
absl::Status CheckDistinctPositions(SortedRows& positions, const SeriesId& base) {
  REGENT_RETURN_IF_ERROR(positions.Finish());
  const std::unique_ptr<RowCursor> cursor = positions.Read(RowCursor::Values::kSizesOnly);
  for (std::string last;; last = cursor->key()) {
    REGENT_ASSIGN_OR_RETURN(const bool more, cursor->Next());
    if (!more) return absl::OkStatus();
    if (cursor->key() != last) continue;
    return absl::DataLossError("the object " + NumberPrefix(base.timeline, base.kind, base.restore_point.number) +
                               "* is damaged: two keys have the same position");
  }
}

}  // namespace

absl::StatusOr<ImportedArchive> ImportArchive(const ArchiveSource& source, const RestorePlan& plan,
                                              const ScratchFile& scratch, Engine& engine, const std::string& version) {
  if (plan.highest_revision >= kRevisionMax)
    return absl::DataLossError("the archive's revision " + std::to_string(plan.highest_revision) + " is too large");
  CompactedStoreWriter store(engine, plan.revision + 1);
  SortedRows positions(scratch.files, scratch.path,
                       {.run_bytes = 2 << 20, .read_bytes = 2 << 20, .free_bytes_min = kFreeAfterImport});
  const auto add = [&](const ArchivedChange& live) {
    REGENT_RETURN_IF_ERROR(positions.Add(EventRow(live.position), ""));
    return store.Add(live);
  };
  const ReplayOptions replay{.sort = {.free_bytes_min = kFreeAfterImport}};
  REGENT_ASSIGN_OR_RETURN(ReplayedState state, ReplayArchive(source, plan, scratch, replay, add));
  REGENT_RETURN_IF_ERROR(CheckDistinctPositions(positions, plan.restore_points[plan.Bases().front()].base.id));
  REGENT_RETURN_IF_ERROR(store.Finish(state.users, version));
  return ImportedArchive{
      .settings = std::move(state.settings), .keys = state.totals.keys, .warnings = std::move(state.warnings)};
}

}  // namespace regent::storage
