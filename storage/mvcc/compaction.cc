#include "storage/mvcc/compaction.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "storage/disk/row_reader.h"
#include "storage/mvcc/event_row.h"

namespace regent::storage {
namespace {

PurgeProgress LoadProgress(const Engine& engine) {
  std::string row;
  if (!engine.Get(kPurgeRow, &row)) return PurgeProgress{};
  const std::optional<PurgeProgress> progress = ParsePurgeProgress(row);
  CHECK(progress.has_value()) << "the row of the purge progress is malformed";
  return *progress;
}

std::string EncodeProgress(const PurgeProgress& progress) {
  std::string row;
  for (const Position& place : {progress.versions, progress.events}) {
    api::AppendVarint(row, static_cast<uint64_t>(place.revision));
    api::AppendVarint(row, place.sub);
  }
  return row;
}

// The total size of the versions that events at or below `revision` have superseded. `row` ends with the current revision.
int64_t DeadThrough(int64_t revision, RowIterator& row, const Counters& counters) {
  row.Seek(EventRow(Position{revision + 1, 0}));
  if (!row.Valid()) return counters.dead;
  return DecodeEventRecord(PositionOfEventRow(row.row()), row.value()).dead_before;
}

void PlanEvent(Position position, const EventRecord& event, PurgePlan& plan) {
  if (event.kind == EventKind::kCreate) return;
  plan.rows.push_back(VersionRow(event.key, event.predecessor));
  if (event.kind != EventKind::kDelete) return;
  plan.rows.push_back(VersionRow(event.key, position));
  plan.tombstone_keys.emplace_back(event.key);
}

}  // namespace

std::optional<PurgeProgress> ParsePurgeProgress(std::string_view value) {
  PurgeProgress progress;
  RowReader reader(value);
  for (Position* place : {&progress.versions, &progress.events}) {
    place->revision = reader.Int64();
    place->sub = static_cast<uint32_t>(reader.Varint());
  }
  if (reader.malformed()) return std::nullopt;
  return progress;
}

absl::Status Compact(int64_t revision, Mvcc& mvcc) {
  Counters& counters = mvcc.counters();
  if (revision <= counters.compacted) return api::ErrCompacted();
  if (revision > counters.revision) return api::ErrFutureRevision();
  const RowSource rows = mvcc.rows();
  const int64_t dead = DeadThrough(
      revision, *rows.Iterate(EventRow(Position{counters.revision + 1, 0}), Scope::kRange).value(), counters);
  CHECK_GE(dead, counters.dead_released) << "compaction to " << revision;
  counters.size -= dead - counters.dead_released;
  counters.dead_released = dead;
  counters.compacted = revision;
  mvcc.AgeHeads();
  return absl::OkStatus();
}

int64_t FreedByCompaction(int64_t revision, const Rows& rows, const Counters& counters) {
  if (revision <= counters.compacted) return 0;
  const std::unique_ptr<RowIterator> row = rows.Iterate(EventRow(Position{counters.revision + 1, 0}), Scope::kRange);
  return DeadThrough(revision, *row, counters) - counters.dead_released;
}

absl::Status RaiseRevision(int64_t by, Mvcc& mvcc) {
  if (by > kRevisionMax - mvcc.revision()) {
    return absl::InvalidArgumentError("--bump-revision is too large");
  }
  mvcc.SkipTo(mvcc.revision() + by);
  mvcc.Digest(static_cast<uint64_t>(DigestKind::kCompaction), {}, static_cast<uint64_t>(mvcc.revision()));
  return Compact(mvcc.revision(), mvcc);
}

std::optional<PurgePlan> MakePurgePlan(const Engine& engine, int64_t compacted, size_t events_max) {
  const PurgeProgress from = LoadProgress(engine);
  const Position kept_events{compacted, 0};
  PurgeProgress next{.versions = {compacted + 1, 0}, .events = kept_events};
  if (from.versions >= next.versions) return std::nullopt;
  PurgePlan plan{.generation = engine.generation()};
  const std::unique_ptr<RowIterator> row = engine.Iterate(EventRow(next.versions), Scope::kRange);
  size_t events = 0;
  for (row->Seek(EventRow(from.events < kept_events ? from.events : from.versions)); row->Valid(); row->Next()) {
    const Position position = PositionOfEventRow(row->row());
    if (events++ == std::max<size_t>(events_max, 1)) {
      next = {.versions = std::max(position, from.versions), .events = std::min(position, kept_events)};
      break;
    }
    if (position >= from.versions) PlanEvent(position, DecodeEventRecord(position, row->value()), plan);
    if (position < kept_events) plan.rows.emplace_back(row->row());
  }
  plan.purged_through.value = next.versions.revision - 1;
  plan.progress = EncodeProgress(next);
  return plan;
}

void CarryOut(const PurgePlan& plan, Engine& engine, KeyCounts& counts) {
  Batch batch;
  for (const std::string& row : plan.rows) batch.Delete(row);
  for (const std::string& key : plan.tombstone_keys) counts.TombstonePurged(key);
  counts.WriteRows(batch);
  batch.Put(kPurgeRow, plan.progress);
  engine.Write(batch);
}

}  // namespace regent::storage
