// Writes etcd's database file from a store, reads it again, and fills a new store from it.
#include <array>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/wire.h"
#include "gtest/gtest.h"
#include "storage/disk/crc32c.h"
#include "storage/disk/log_bytes.h"
#include "storage/etcd_file/bolt_reader.h"
#include "storage/etcd_file/bolt_writer.h"
#include "storage/etcd_file/etcd_import.h"
#include "storage/etcd_file/etcd_log.h"
#include "storage/etcd_file/etcd_replay.h"
#include "storage/etcd_file/etcd_snapshot.h"
#include "storage/etcd_file/sorted_rows.h"
#include "storage/state/detached_store.h"
#include "tests/regress/planted_bug.h"
#include "tests/storage/store_fixture.h"
#include "tests/support/memory_disk.h"

namespace regent::storage {
namespace {

using Content = std::map<std::string, std::string>;

std::string RandomText(std::mt19937& random, size_t bytes_max) {
  std::string text(random() % bytes_max + 1, '\0');
  for (char& c : text) c = static_cast<char>(random());
  return text;
}

std::unique_ptr<File> FileWith(Files& files, const std::string& path, std::string_view content) {
  std::unique_ptr<File> file = *files.Open(path, OpenMode::kCreateNew);
  EXPECT_TRUE(file->WriteAt(0, content).ok());
  return file;
}

// A record of etcd's log with an entry, see etcd_log.h.
std::string LogRecord(uint64_t index, std::string_view request, uint32_t* crc) {
  std::string entry, record, size(8, '\0');
  api::AppendUint64(entry, 3, index);
  api::AppendBytes(entry, 4, request);
  *crc = ExtendCrc32c(*crc, entry);
  api::AppendUint64(record, 1, 2);
  api::AppendUint64(record, 2, *crc);
  api::AppendBytes(record, 3, entry);
  size[0] = static_cast<char>(record.size());
  return size + record;
}

TEST(EtcdLog, TheTailHasTheEntriesInEffectAboveTheConsistentIndex) {
  uint32_t crc = 0, read_crc = 0;
  std::string file;
  for (const uint64_t index : {5, 6, 7, 8}) file += LogRecord(index, "old", &crc);
  file += LogRecord(7, "new", &crc);
  EtcdLog log;
  ASSERT_TRUE(ReadEtcdLogFile(file, 5, &read_crc, &log).ok());
  std::string tail;
  for (const EtcdEntry& entry : log.tail) tail += std::to_string(entry.index) + entry.data;
  EXPECT_EQ(tail, "6old7new");
}

TEST(SortedRows, ReturnsTheRowsOfManyRunsInOrder) {
  testing::MemoryDisk disk;
  SortedRows rows(disk, "/rows", {.run_bytes = 10'000, .read_bytes = 8'000, .free_bytes_min = 0});
  std::mt19937 random(1);
  Content expected;
  for (int i = 0; i < 2'000; ++i) {
    const std::string key = std::to_string(random());
    if (!expected.emplace(key, RandomText(random, i % 100 == 0 ? 30'000 : 100)).second) continue;
    ASSERT_TRUE(rows.Add(key, expected[key]).ok());
  }
  ASSERT_TRUE(rows.Finish().ok());
  EXPECT_GT(rows.file_bytes(), 100'000u);
  EXPECT_FALSE(*disk.Exists("/rows")) << "the temporary file has no name";
  for (const auto values : {RowCursor::Values::kSizesOnly, RowCursor::Values::kWhole}) {
    const std::unique_ptr<RowCursor> cursor = rows.Read(values);
    for (const auto& [key, value] : expected) {
      ASSERT_TRUE(*cursor->Next());
      EXPECT_EQ(cursor->key(), key);
      EXPECT_EQ(cursor->value_bytes(), value.size());
      EXPECT_EQ(cursor->value(), values == RowCursor::Values::kWhole ? value : "");
    }
    EXPECT_FALSE(*cursor->Next());
  }
}

TEST(SortedRows, FreesItsDiskSpaceInSteps) {
  testing::MemoryDisk disk;
  SortedRows rows(disk, "/rows", {.run_bytes = 10'000, .free_bytes_min = 0});
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(rows.Add(std::to_string(i), std::string(1'000, 'v')).ok());
  ASSERT_TRUE(rows.Finish().ok());
  const uint64_t bytes = rows.file_bytes();
  uint64_t steps = 1;
  while (rows.Free(30'000)) ++steps;
  EXPECT_EQ(steps, (bytes + 29'999) / 30'000);
  EXPECT_EQ(disk.calls_of(testing::DiskCall::kTruncate), steps);
}

TEST(SortedRows, StopsBeforeTheDiskIsFull) {
  testing::MemoryDisk disk;
  disk.set_capacity(50'000);
  SortedRows rows(disk, "/rows", {.run_bytes = 10'000, .free_bytes_min = 50'000});
  absl::Status status;
  for (int i = 0; i < 1'000 && status.ok(); ++i) status = rows.Add(std::to_string(i), std::string(1'000, 'v'));
  EXPECT_TRUE(absl::IsResourceExhausted(status)) << status;
  EXPECT_EQ(disk.calls_of(testing::DiskCall::kWrite), 0u);
}

std::string WriteBolt(const std::vector<std::string>& buckets, const std::vector<Content>& contents) {
  const auto add_all = [&](BoltWriter& writer) {
    for (size_t i = 0; i < contents.size(); ++i) {
      for (const auto& [key, value] : contents[i]) writer.Add(i, key, value.size(), value);
    }
    return writer.Finish();
  };
  BoltWriter plan(buckets);
  const BoltLayout layout = add_all(plan);
  std::string file;
  BoltWriter writer(buckets, layout, &file);
  EXPECT_EQ(add_all(writer).root, layout.root);
  EXPECT_EQ(file.size(), layout.bytes());
  return file;
}

Content ReadBucket(BoltReader& reader, std::string_view bucket) {
  Content content;
  const absl::Status status = reader.ForEach(bucket, [&](std::string_view key, std::string_view value) -> absl::Status {
    content.emplace(key, value);
    return absl::OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status;
  return content;
}

TEST(BoltFile, KeepsEveryRowOfEveryBucket) {
  std::mt19937 random(2);
  std::vector<Content> contents(4);
  contents[0]["one"] = "row";
  for (int i = 0; i < 30'000; ++i) contents[2][std::to_string(random())] = RandomText(random, 60);
  for (const size_t bytes : {0u, 4'000u, 4'096u, 100'000u})
    contents[3][std::to_string(bytes)] = std::string(bytes, 'x');
  testing::MemoryDisk disk;
  const std::vector<std::string> buckets = {"a", "empty", "large", "long"};
  const std::unique_ptr<File> file = FileWith(disk, "/db", WriteBolt(buckets, contents));
  const auto reader = BoltReader::Open(*file);
  ASSERT_TRUE(reader.ok()) << reader.status();
  for (size_t i = 0; i < buckets.size(); ++i) EXPECT_EQ(ReadBucket(**reader, buckets[i]), contents[i]) << buckets[i];
  EXPECT_TRUE(ReadBucket(**reader, "missing").empty());
}

// Checks the invariants of bolt_format.h in a file with one bucket that is not empty.
struct TreeCheck {
  explicit TreeCheck(std::string_view content) : file(content) {
    const char* meta = file.data() + bolt::kHeaderBytes;
    const char* bucket = file.data() + GetU64(meta + 16) * bolt::kPageBytes + bolt::kHeaderBytes;
    root = GetU64(bucket + GetU32(bucket + 4) + GetU32(bucket + 8));
    FirstKey(root, 1);
    if (depths.size() != 1) faults.insert("depth");
    if (pages.size() + 3 != GetU64(meta + 40)) faults.insert("unused page");
  }

  std::string_view FirstKey(uint64_t id, int depth) {
    const char* page = file.data() + id * bolt::kPageBytes;
    const bool leaf = page[8] == bolt::kLeaf;
    const size_t count = GetU32(page + 8) >> 16;
    for (uint64_t i = 0; i <= GetU32(page + 12); ++i) {
      if (!pages.insert(id + i).second) faults.insert("shared page");
    }
    if (count < (leaf ? 1 : 2)) faults.insert("too few elements");
    if (leaf) depths.insert(depth);
    std::string_view first;
    for (size_t i = 0; i < count; ++i) {
      const char* element = page + bolt::kHeaderBytes + i * bolt::kElementBytes;
      const char* position = leaf ? element + 4 : element;
      const std::string_view key(element + GetU32(position), GetU32(position + 4));
      if (i == 0) first = key;
      if (!leaf && FirstKey(GetU64(element + 8), depth + 1) != key) faults.insert("first key");
    }
    return first;
  }

  std::string_view file;
  uint64_t root = 0;
  std::set<uint64_t> pages;
  std::set<int> depths;
  std::set<std::string> faults;
};

// Each row fills a leaf. Revisions have 17 bytes; longer keys make deep trees from few rows.
TEST(BoltFile, KeepsTheInvariantsOfBboltAtEverySize) {
  std::mt19937 random(3);
  std::set<int> depths;
  for (const auto& [key_bytes, spread, rows] :
       {std::array{17, 1, 260}, {900, 1, 130}, {5'000, 1, 40}, {4, 5'000, 80}}) {
    std::vector<Content> contents(1);
    for (int row = 0; row < rows; ++row) {
      SCOPED_TRACE(std::to_string(row + 1) + " keys of at least " + std::to_string(key_bytes) + " bytes");
      std::string key = std::to_string(1'000 + row);
      key.resize(key_bytes + random() % spread, 'k');
      contents[0][key] = std::string(2'100, 'v');
      const std::string file = WriteBolt({"key"}, contents);
      const TreeCheck check(file);
      ASSERT_EQ(check.faults, std::set<std::string>());
      depths.insert(*check.depths.begin());
      testing::MemoryDisk disk;
      ASSERT_TRUE(ReadBucket(**BoltReader::Open(*FileWith(disk, "/db", file)), "key") == contents[0]);
    }
  }
  EXPECT_GE(depths.size(), 5u);
}

TEST(BoltFile, TheCheckOfTheInvariantsFindsPlantedFaults) {
  const std::string whole = WriteBolt({"key"}, {{{"a", std::string(3'000, 'v')}, {"b", std::string(3'000, 'v')}}});
  const auto faults_with = [&](size_t offset, char byte) {
    std::string file = whole;
    file[TreeCheck(whole).root * bolt::kPageBytes + offset] = byte;
    return TreeCheck(file).faults;
  };
  EXPECT_EQ(faults_with(10, 1), (std::set<std::string>{"too few elements", "unused page"}));  // the count
  EXPECT_EQ(faults_with(40, 2),
            (std::set<std::string>{"first key", "shared page", "unused page"}));  // the second child
}

TEST(BoltFile, ReportsATruncatedFile) {
  testing::MemoryDisk disk;
  const std::string whole = WriteBolt({"a"}, {{{"k", "v"}}});
  EXPECT_TRUE(absl::IsDataLoss(BoltReader::Open(*FileWith(disk, "/1", whole.substr(0, whole.size() - 1))).status()));
  EXPECT_TRUE(absl::IsDataLoss(BoltReader::Open(*FileWith(disk, "/2", "")).status()));
}

// A store with a history, its snapshot file, and a store that was filled from the file.
class EtcdFileTest : public ::testing::Test {
 protected:
  EtcdFileTest() { EXPECT_TRUE(disk_.CreateFolder("/snap").ok()); }

  std::string Save(const Store& store) { return Save(store.view()); }
  std::string Save(std::shared_ptr<const View> view) {
    auto snapshot = EtcdSnapshot::Begin(std::move(view), disk_, "/snap/1", {.run_bytes = 2'000, .free_bytes_min = 0});
    EXPECT_TRUE(snapshot.ok()) << snapshot.status();
    while (*(*snapshot)->Collect(1'000)) {
    }
    std::string file;
    while (file.size() < (*snapshot)->size_bytes()) file += *(*snapshot)->Read(10'000);
    EXPECT_EQ(file.size(), (*snapshot)->size_bytes());
    EXPECT_EQ((*snapshot)->Hash().size(), 32u);
    return file;
  }

  absl::StatusOr<EtcdImportResult> Load(const std::string& content, const EtcdImportOptions& options = {},
                                        int64_t raised_to = 0) {
    const std::unique_ptr<File> file = FileWith(disk_, "/file-" + std::to_string(++files_), content);
    const auto reader = BoltReader::Open(*file);
    if (!reader.ok()) return reader.status();
    engine_ = std::make_shared<MemoryEngine>(std::make_shared<MemoryDisk>(), 1);
    absl::StatusOr<EtcdImportResult> result = ImportEtcdFile(**reader, *engine_, options);
    if (result.ok() && raised_to > 0) {
      EXPECT_TRUE(DetachStore(*engine_, {.revision = raised_to}).ok());
    }
    if (result.ok()) loaded_ = *StateMachine::Open(engine_, {});
    return result;
  }

  static uint32_t HashOf(const View& view, int64_t at) { return view.HashKv(at, kNeverStop)->hash; }

  static inline const std::atomic<bool> kNeverStop{false};
  testing::MemoryDisk disk_;
  int files_ = 0;
  std::shared_ptr<MemoryEngine> engine_;
  std::unique_ptr<StateMachine> loaded_;
};

void ChangeAtRandom(Store& store, std::mt19937& random) {
  const std::string key = "k" + std::to_string(random() % 50);
  switch (random() % 12) {
    case 0:
      store.Delete(key);
      break;
    case 1:
      store.Delete("k1", "k2");
      break;
    case 2:
      (void)store.Grant(static_cast<int64_t>(random() % 1'000) + 1);  // it may exist
      break;
    case 3:
      store.Delete(key);
      if (store.view()->revision().value > 1) (void)store.Compact(store.view()->revision().value);
      break;
    case 4:
      if (store.view()->revision().value > 10) (void)store.Compact(store.view()->revision().value - 5);
      if (random() % 2 == 0) store.PurgeAll();
      break;
    default: {
      const std::vector<LeaseInfo> leases = store.machine().Leases();
      const int64_t lease = leases.empty() || random() % 3 != 0 ? 0 : leases[random() % leases.size()].id.value;
      store.Put(key, RandomText(random, 200), lease);
    }
  }
}

TEST_F(EtcdFileTest, RandomHistoriesSurviveTheWayThroughAFile) {
  for (uint32_t seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    Store store;
    for (int i = 0; i < 300; ++i) ChangeAtRandom(store, random);
    const std::string file = Save(store);
    const auto result = Load(file);
    ASSERT_TRUE(result.ok()) << result.status();
    const std::shared_ptr<const View> before = store.view(), after = loaded_->view();
    ASSERT_EQ(after->revision(), before->revision());
    ASSERT_EQ(after->compacted(), before->compacted());
    const std::string all(1, '\0');
    for (int64_t at = std::max<int64_t>(before->compacted().value, 2); at <= before->revision().value; ++at) {
      const api::RangeRequest request{.key = all, .range_end = all, .revision = {at}};
      const auto expected = before->Range(request), got = after->Range(request);
      ASSERT_TRUE(expected.ok() && got.ok()) << at << expected.status() << got.status();
      ASSERT_EQ(DecodeList(got->kvs), DecodeList(expected->kvs)) << at;
      ASSERT_EQ(got->count, expected->count) << at;
      ASSERT_EQ(HashOf(*after, at), HashOf(*before, at)) << at;
    }
    ASSERT_EQ(loaded_->Leases().size(), store.machine().Leases().size());
    for (const LeaseInfo& lease : store.machine().Leases()) {
      EXPECT_EQ(loaded_->LeaseKeys(lease.id), store.machine().LeaseKeys(lease.id));
    }
  }
}

// Such numbers exist only in damaged files. Counting on from them would overflow.
TEST_F(EtcdFileTest, RefusesRevisionsAndVersionsNearTheEndOfTheNumbers) {
  const auto load = [this](int64_t revision, int64_t version) {
    std::string kv;
    api::AppendBytes(kv, 1, "key");
    kv += api::EncodeKeyValueRest({revision}, {revision}, version, "value", {});
    return Load(WriteBolt({"key"}, {{{EncodeEtcdRevision({.position = {revision, 0}}), kv}}})).status();
  };
  EXPECT_EQ(load(kRevisionMax, kRevisionMax), absl::OkStatus());
  EXPECT_TRUE(absl::IsDataLoss(load(kRevisionMax + 1, 1)));
  EXPECT_TRUE(absl::IsDataLoss(load(std::numeric_limits<int64_t>::max(), 1)));
  EXPECT_TRUE(absl::IsDataLoss(load(2, kRevisionMax + 1)));
}

TEST_F(EtcdFileTest, RK20ABumpCompactsEverythingThatClientsHaveSeen) {
  Store store;
  store.Put("a", "1");
  const int64_t last = store.Put("a", "2");
  const auto result = Load(Save(store), {}, regress::PlantedBug() == "restore_reuses_revisions" ? 0 : last + 1'000);
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(loaded_->view()->revision().value, last + 1'000);
  EXPECT_EQ(loaded_->view()->Range({.key = "a", .revision = {last}}).status(), api::ErrCompacted());
  EXPECT_EQ(loaded_->view()->Events("a", "", {last + 1}, false, 10).status(), api::ErrCompacted());
  EXPECT_EQ(loaded_->view()->Range({.key = "a"})->count, 1);

  // etcdutl finds the revision of a snapshot in its last row.
  const std::unique_ptr<File> file = FileWith(disk_, "/raised", Save(loaded_->view()));
  int64_t newest = 0;
  const absl::Status read = (*BoltReader::Open(*file))->ForEach(NameOf(EtcdBucket::kKey), [&](auto key, auto) {
    newest = ParseEtcdRevision(key)->position.revision;
    return absl::OkStatus();
  });
  EXPECT_TRUE(read.ok()) << read;
  EXPECT_EQ(newest, last + 1'000);
}

// Requests that etcd 3.7 does not write or execute. tests/conformance/backup has the others.
TEST_F(EtcdFileTest, AReplayKnowsTheRequestsOfOlderVersionsAndRefusesUnknownOnes) {
  const std::string alarm = EncodeEtcdAlarm({.member_id = 1, .alarm = api::AlarmType::kNoSpace});
  const std::string content = WriteBolt({"alarm"}, {{{alarm, ""}}});
  const auto accepts = [&](const std::string& request) {
    EXPECT_TRUE(Load(content).ok());
    return *ReplayChangesNothing(std::vector<EtcdEntry>{{.data = "\x08\x01" + request}}, engine_);
  };
  const auto field = [](int number, std::string_view bytes) {
    std::string encoded;
    api::AppendMessage(encoded, number, bytes);
    return encoded;
  };
  EXPECT_TRUE(accepts(field(2, "QGET") + field(3, "")));
  EXPECT_TRUE(accepts(field(2, "PUT") + field(3, "/0/members/8e9e05c52164694d/attributes")));
  EXPECT_TRUE(accepts(field(2, "PUT") + field(3, "/0/version")));
  EXPECT_TRUE(accepts(field(1301, "name")));
  EXPECT_FALSE(accepts(field(2, "PUT") + field(3, "/1/key")));
  EXPECT_TRUE(accepts(field(1101, field(1, "unknown user"))));
  EXPECT_FALSE(accepts(field(1100, field(1, "new user"))));
  EXPECT_FALSE(accepts(field(12, "")));
  EXPECT_FALSE(accepts(field(4, "malformed")));
  EXPECT_FALSE(accepts("\xff"));
  const std::string txn = field(2, field(2, field(1, "key")));  // with one put
  EXPECT_TRUE(accepts(field(6, txn)));
  EXPECT_FALSE(accepts(field(6, field(2, field(4, txn))))) << "a nested put passes NOSPACE";
}

TEST_F(EtcdFileTest, AuthenticationWithoutARootUserIsRefused) {
  std::vector<Content> contents(kEtcdBuckets.size());
  contents[static_cast<size_t>(EtcdBucket::kAuth)]["authEnabled"] = "\1";
  const auto result = Load(WriteBolt({kEtcdBuckets.begin(), kEtcdBuckets.end()}, contents));
  EXPECT_TRUE(absl::IsDataLoss(result.status())) << result.status();
}

TEST_F(EtcdFileTest, AnImportNeedsDiskSpaceForTheDataButNotForFreePages) {
  Store store;
  store.Put("a", std::string(100'000, 'x'));
  const std::string file = Save(store);
  constexpr uint64_t kAfterwards = 64 << 20;  // stays free for the server
  EXPECT_TRUE(Load(file, {.free_bytes = kAfterwards + 100'100}).ok());
  const auto result = Load(file, {.free_bytes = kAfterwards + 99'999});
  EXPECT_TRUE(absl::IsResourceExhausted(result.status())) << result.status();
}

TEST_F(EtcdFileTest, ASnapshotNeedsTheDiskSpaceBeforeItBegins) {
  Store store;
  store.Put("a", std::string(100'000, 'x'));
  disk_.set_capacity(50'000);
  const auto snapshot = EtcdSnapshot::Begin(store.view(), disk_, "/snap/1", {.run_bytes = 2'000, .free_bytes_min = 0});
  EXPECT_TRUE(absl::IsResourceExhausted(snapshot.status())) << snapshot.status();
  EXPECT_FALSE(*disk_.Exists("/snap/1"));
}

}  // namespace
}  // namespace regent::storage
