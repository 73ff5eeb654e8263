// A store whose test decides when restore points and bases are archived, and the restore of what it has written.
#pragma once

#include <gmock/gmock.h>

#include <string>
#include <utility>
#include <vector>

#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "storage/archive/archive_import.h"
#include "storage/archive/series_writer.h"
#include "storage/archive/verify.h"
#include "storage/state/detached_store.h"
#include "tests/server/features/archive/map_bucket.h"
#include "tests/storage/store_fixture.h"
#include "tests/support/memory_disk.h"

namespace regent::storage {

inline constexpr ArchiveKey kTestKey{{1, 2, 3}};

class ArchivedStore : public Store {
 public:
  explicit ArchivedStore(MapBucket& bucket, uint64_t random = 1, size_t part_bytes = 30,
                         uint8_t format = NewestCommandFormat())
      : timeline(kTestKey.NewTimeline(random)), bucket_(bucket), part_bytes_(part_bytes) {
    CHECK(Apply(api::FormatRaiseRequest{.format = format, .version = "test"}).ok());
    CHECK(Apply(api::ArchiveRequest{.timeline = timeline, .data = "site"}).ok());
  }

  int64_t revision() const { return view()->revision().value; }
  void Freeze() { frozen_.push_back(FrozenStore::Of(engine().Freeze())); }
  void Note(int64_t second) {
    if (std::exchange(noted_, revision()) < revision()) notes_.push_back({second, revision()});
  }

  // Uploads the log, or the first base.
  RestorePoint RestorePointAt(int64_t time) {
    const RestorePointRow row{.restore_point = {++number_, noted_ = revision(), time},
                              .notes = std::exchange(notes_, {})};
    const uint64_t random = machine().digest();  // so two stores are one cluster until their writes differ
    CHECK(Apply(api::ArchiveRequest{api::ArchiveRequest::Kind::kMark, timeline, random, EncodeRestorePointRow(row)})
              .ok());
    Freeze();
    return Upload(number_ == 1 ? SeriesKind::kBase : SeriesKind::kLog);
  }
  RestorePoint PutWithRestorePoint(const std::string& key, int64_t time) {
    Put(key, "value");
    return RestorePointAt(time);
  }

  // For the newest restore point.
  RestorePoint Upload(SeriesKind kind) {
    std::optional<SeriesWriter> writer = SeriesWriter::Open(frozen_, timeline, kind, number_, part_bytes_);
    while (writer.has_value()) {
      const SeriesWriter::Part part = writer->Next();
      bucket_.objects[part.name.Text()] = Seal(kTestKey, part.name.Text(), part.records).value();
      if (part.name.is_end) return part.name.series.restore_point;
    }
    LOG(FATAL) << "the frozen rows lack revisions";
  }

  // Returns the prefix of the removed names.
  std::string Lose(SeriesKind kind, uint64_t number, const std::string& suffix = "") {
    std::string prefix = NumberPrefix(timeline, kind, number);
    CHECK(std::erase_if(bucket_.objects, [&](const auto& one) {
            return one.first.starts_with(prefix) && one.first.ends_with(suffix);
          }) > 0);
    return prefix;
  }

  const uint64_t timeline;

 private:
  MapBucket& bucket_;
  const size_t part_bytes_;
  std::vector<FrozenStore> frozen_;
  std::vector<TimeNote> notes_;
  int64_t noted_ = 0;
  uint64_t number_ = 0;
};

inline std::vector<KeyValue> AllKeys(const Store& store, int64_t revision = 0) {
  return DecodeList(store.Range({.key = kFirstKey, .range_end = kNoEnd, .revision = {revision}}).kvs);
}

class ArchiveReading : public ::testing::Test {
 public:
  ArchiveReading() { CHECK(disk.CreateFolder("/scratch").ok()); }

  absl::StatusOr<RestorePlan> Plan(const RestoreTarget& target) {
    REGENT_ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(bucket, kTestKey));
    return PlanRestore(source, catalog, target);
  }
  std::string Refusal(const RestoreTarget& target) { return std::string(Plan(target).status().message()); }

  // Returns the warnings.
  absl::StatusOr<std::vector<std::string>> Restore(const RestoreTarget& target, Store& store) {
    REGENT_ASSIGN_OR_RETURN(RestorePlan plan, Plan(target));
    REGENT_ASSIGN_OR_RETURN(const ImportedArchive imported,
                            ImportArchive(source, plan, scratch, store.engine(), "test"));
    REGENT_RETURN_IF_ERROR(DetachStore(store.engine(), {.settings = imported.settings, .version = "test"}).status());
    REGENT_RETURN_IF_ERROR(store.engine().Flush());
    store.Crash();
    plan.warnings.insert(plan.warnings.end(), imported.warnings.begin(), imported.warnings.end());
    return plan.warnings;
  }

  ArchiveFindings Verify() { return VerifyArchive(source, ReadCatalog(bucket, kTestKey).value(), scratch).value(); }

  MapBucket bucket;
  testing::MemoryDisk disk;
  const ArchiveSource source{bucket, kTestKey};
  const ScratchFile scratch{disk, "/scratch/sorted"};
};

}  // namespace regent::storage
