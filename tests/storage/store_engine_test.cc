// Tests the guarantees of the Engine interface on both engines.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "gtest/gtest.h"
#include "storage/engine/keys.h"
#include "tests/support/memory_engine.h"
#ifdef REGENT_STORE_ROCKSDB
#include "storage/engine/rocks_engine.h"
#include "tests/support/time_limits.h"
#endif

namespace regent::storage {
namespace {

// A kind of engine. `fresh` creates a store and returns a function that opens it repeatedly; unflushed writes are lost
// in between.
struct EngineKind {
  std::string name;
  std::function<std::function<std::shared_ptr<Engine>()>()> fresh;
};

std::vector<EngineKind> Kinds() {
  std::vector<EngineKind> kinds;
  kinds.push_back({"memory", [] {
                     auto disk = std::make_shared<MemoryDisk>();
                     return [disk] { return std::make_shared<MemoryEngine>(disk); };
                   }});
#ifdef REGENT_STORE_ROCKSDB
  kinds.push_back({"rocksdb", [] {
                     const std::string folder = ::testing::TempDir() + "regent_engine_test";
                     std::filesystem::remove_all(folder);
                     return [folder] { return *OpenRocksEngine(folder, 7, RocksOptions{.memory_bytes = 8 << 20}); };
                   }});
#endif
  return kinds;
}

class EngineTest : public ::testing::TestWithParam<EngineKind> {
 protected:
  EngineTest() : open_(GetParam().fresh()), engine_(open_()) {}
  void Crash() {
    engine_.reset();
    engine_ = open_();
  }
  void Put(const std::string& row, const std::string& value) {
    Batch batch;
    batch.Put(row, value);
    engine_->Write(batch);
  }
  std::vector<std::string> Scan(const std::string& from, const std::string& end, Scope scope = Scope::kRange) {
    std::vector<std::string> rows;
    const auto row = engine_->Iterate(end, scope);
    for (row->Seek(from); row->Valid(); row->Next()) rows.emplace_back(row->row());
    return rows;
  }
  std::string Value(const std::string& row) {
    std::string value;
    return engine_->Get(row, &value) ? value : "(none)";
  }

  std::function<std::shared_ptr<Engine>()> open_;
  std::shared_ptr<Engine> engine_;
};

TEST_P(EngineTest, ABatchIsInOrderAndTheLaterOperationWins) {
  Batch batch;
  batch.Put("a", "1");
  batch.Put("b", "1");
  batch.Delete("a");
  batch.Put("b", "2");
  batch.Delete("c");
  batch.Put("c", "3");
  engine_->Write(batch);
  EXPECT_EQ(Scan("", "z"), (std::vector<std::string>{"b", "c"}));
  EXPECT_EQ(Value("b"), "2");
}

TEST_P(EngineTest, AnIteratorSeesTheRowsOfItsBeginning) {
  Put("a", "1");
  Put("c", "1");
  const auto row = engine_->Iterate("z", Scope::kRange);
  Put("b", "1");
  Put("a", "2");
  Batch batch;
  batch.Delete("c");
  engine_->Write(batch);
  std::string seen;
  for (row->Seek(""); row->Valid(); row->Next()) seen += std::string(row->row()) + std::string(row->value());
  EXPECT_EQ(seen, "a1c1");
  EXPECT_EQ(Scan("", "z"), (std::vector<std::string>{"a", "b"}));
}

TEST_P(EngineTest, FrozenRowsOutlastDeletesAndADefragmentation) {
  const std::string large(100'000, 'x');
  Put("a", large);
  const auto frozen = engine_->Freeze();
  Batch batch;
  batch.Delete("a");
  batch.Put("b", "later");
  engine_->Write(batch);
  ASSERT_TRUE(engine_->Flush().ok());
  ASSERT_TRUE(engine_->space() == nullptr || engine_->space()->Defragment().ok());
  std::string value;
  EXPECT_FALSE(frozen->Get("b", &value));
  EXPECT_TRUE(frozen->Get("a", &value) && value == large);
  const auto row = frozen->Iterate("z", Scope::kAll);
  std::string seen;
  for (row->Seek(""); row->Valid(); row->Next()) seen += row->row();
  EXPECT_EQ(seen, "a");
}

TEST_P(EngineTest, TheUpperBoundIsNotSeen) {
  for (const char* row : {"a", "b", "c"}) Put(row, "");
  EXPECT_EQ(Scan("a", "c"), (std::vector<std::string>{"a", "b"}));
  EXPECT_TRUE(Scan("c", "c").empty());
}

TEST_P(EngineTest, OneKeysVersionsAreFoundThroughTheFilters) {
  for (const bool flushed : {false, true}) {
    for (int64_t revision = 2; revision < 6; ++revision) Put(VersionRow("k", {revision, 0}), "v");
    Put(VersionRow("ka", {2, 0}), "v");
    Put(VersionRow("j", {2, 0}), "v");
    if (flushed) {
      ASSERT_TRUE(engine_->Flush().ok());
    }
    const std::string prefix = KeyPrefix("k");
    EXPECT_EQ(Scan(VersionRow("k", {4, 0}), AfterKeyPrefix(prefix), Scope::kOneKey).size(), 3u);
    EXPECT_TRUE(Scan(VersionRow("kb", {4, 0}), AfterKeyPrefix(KeyPrefix("kb")), Scope::kOneKey).empty());
    EXPECT_EQ(Scan(prefix, "w").size(), 5u);
  }
}

TEST_P(EngineTest, ACrashBringsBackWhatWasFlushed) {
  Put("a", "1");
  ASSERT_TRUE(engine_->Flush().ok());
  Put("a", "2");
  Put("b", "2");
  EXPECT_EQ(engine_->GetPersisted("a"), "1");
  EXPECT_EQ(engine_->GetPersisted("b"), std::nullopt);
  Crash();
  EXPECT_EQ(Value("a"), "1");
  EXPECT_EQ(Value("b"), "(none)");
  Batch batch;
  batch.Delete("a");
  engine_->Write(batch);
  EXPECT_EQ(engine_->GetPersisted("a"), "1");
  ASSERT_TRUE(engine_->Flush().ok());
  EXPECT_EQ(engine_->GetPersisted("a"), std::nullopt);
}

#ifdef REGENT_STORE_ROCKSDB
TEST(RocksEngine, ACheckpointHoldsWhatWasNotFlushedYet) {
  const std::string folder = ::testing::TempDir() + "regent_checkpoint_test";
  std::filesystem::remove_all(folder);
  std::filesystem::create_directories(folder);
  const std::shared_ptr<Engine> engine = *OpenRocksEngine(folder + "/store", 1, RocksOptions{.memory_bytes = 8 << 20});
  Batch batch;
  batch.Put("a", "1");
  engine->Write(batch);
  const absl::StatusOr<RowValues> rows = engine->Checkpoint(folder + "/copy", {"a", "b"});
  ASSERT_TRUE(rows.ok()) << rows.status();
  EXPECT_EQ(*rows, (RowValues{"1", std::nullopt}));
  const std::shared_ptr<Engine> copy = *OpenRocksEngine(folder + "/copy", 2, RocksOptions{.memory_bytes = 8 << 20});
  std::string value;
  EXPECT_TRUE(copy->Get("a", &value));
  EXPECT_EQ(copy->generation(), 2u);
}

TEST(RocksEngine, AnnouncesATableOnTheThreadThatWritesIt) {
  const std::string folder = ::testing::TempDir() + "regent_table_thread_test";
  std::filesystem::remove_all(folder);
  std::atomic<std::thread::id> writer = std::this_thread::get_id();
  const RocksOptions options{.memory_bytes = 8 << 20, .before_table = [&] { writer = std::this_thread::get_id(); }};
  const std::shared_ptr<Engine> engine = *OpenRocksEngine(folder, 1, options);
  Batch batch;
  batch.Put("a", "1");
  engine->Write(batch);
  ASSERT_TRUE(engine->Flush().ok());
  EXPECT_NE(writer.load(), std::this_thread::get_id());
}

TEST(RocksEngine, ACheckpointBesideWritesHoldsAllUpToOneOfThem) {
  const std::string folder = ::testing::TempDir() + "regent_checkpoint_beside_test";
  std::filesystem::remove_all(folder);
  std::filesystem::create_directories(folder);
  const RocksOptions options{.memory_bytes = 8 << 20};
  const std::shared_ptr<Engine> engine = *OpenRocksEngine(folder + "/store", 1, options);
  std::atomic<int> written{0};
  const std::jthread writer([&](const std::stop_token& stop) {
    for (int i = 1; !stop.stop_requested(); ++i) {
      Batch batch;
      batch.Put("row" + std::to_string(i), std::string(2000, 'v'));
      batch.Put("last", std::to_string(i));
      engine->Write(batch);
      written = i;
    }
  });
  for (int round = 0; round < 5; ++round) {
    while (written < 1000 * (round + 1)) std::this_thread::yield();
    const int before = written;
    const std::string path = folder + "/copy" + std::to_string(round);
    const absl::StatusOr<RowValues> rows = engine->Checkpoint(path, {"last"});
    ASSERT_TRUE(rows.ok()) << rows.status();
    const std::shared_ptr<Engine> copy = *OpenRocksEngine(path, 2, options);
    std::string value;
    ASSERT_TRUE(copy->Get("last", &value));
    EXPECT_EQ(rows->front(), value) << "the row as it is in the copy";
    const int last = std::stoi(value);
    EXPECT_GE(last, before);
    for (int i = 1; i <= last; ++i) ASSERT_TRUE(copy->Get("row" + std::to_string(i), &value)) << i << " of " << last;
    EXPECT_FALSE(copy->Get("row" + std::to_string(last + 1), &value));
  }
}

TEST(RocksEngine, ItWritesNoLogOfItsOwn) {
  const std::string folder = ::testing::TempDir() + "regent_no_log_test";
  std::filesystem::remove_all(folder);
  { const std::shared_ptr<Engine> engine = *OpenRocksEngine(folder, 1, RocksOptions{.memory_bytes = 8 << 20}); }
  for (const auto& file : std::filesystem::directory_iterator(folder)) {
    EXPECT_FALSE(file.path().filename().string().starts_with("LOG")) << file.path();
  }
}

class BlobGarbage : public ::testing::Test {
 protected:
  BlobGarbage() {
    std::filesystem::remove_all(folder_);
    engine_ = *OpenRocksEngine(folder_, 1, {.memory_bytes = 8 << 20, .unsafe_no_sync = true});
  }

  // Writes one blob file, with rows from the whole range of keys. A pause lets the compaction run.
  void WriteFile(int file, int rows, size_t value_bytes = 2 * kBlobBytesMin) {
    Batch batch;
    for (int row = 0; row < rows; ++row) {
      std::string value(value_bytes, '\0');
      for (char& c : value) c = static_cast<char>(random_());
      batch.Put(std::to_string(row) + "/" + std::to_string(file), value);
    }
    engine_->Write(batch);
    ASSERT_TRUE(engine_->Flush().ok());
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    engine_->space()->Maintain();
  }

  std::string OldestBlobFile() const {
    std::set<std::string> names;
    for (const auto& file : std::filesystem::directory_iterator(folder_)) {
      if (file.path().extension() == ".blob") names.insert(file.path().filename());
    }
    return names.empty() ? "" : *names.begin();
  }

  bool HasOption(const std::string& setting) const {
    std::set<std::filesystem::path> files;
    for (const auto& file : std::filesystem::directory_iterator(folder_)) {
      if (file.path().filename().string().starts_with("OPTIONS-")) files.insert(file.path());
    }
    std::ifstream newest(*files.rbegin());
    return std::find(std::istream_iterator<std::string>(newest), {}, setting) != std::istream_iterator<std::string>();
  }

  const std::string folder_ = ::testing::TempDir() + "regent_blob_garbage_test";
  std::shared_ptr<Engine> engine_;
  std::mt19937_64 random_{1};
};

TEST_F(BlobGarbage, FilesWithoutGarbageAreNotRewritten) {
  WriteFile(0, 20);
  const std::string first = OldestBlobFile();
  ASSERT_NE(first, "");
  for (int file = 1; file < 60; ++file) WriteFile(file, 20);
  EXPECT_EQ(OldestBlobFile(), first);
}

TEST_F(BlobGarbage, FilesWithMuchGarbageAreCollected) {
  for (int file = 0; file < 30; ++file) WriteFile(file, 20);
  const std::string first = OldestBlobFile();
  for (int turn = 0; turn < 2000 && OldestBlobFile() == first; ++turn) WriteFile(turn % 30, 15);
  EXPECT_NE(OldestBlobFile(), first);
}

TEST_F(BlobGarbage, LevelsFollowTheShareOfLargeValues) {
  for (int file = 0; file < 10; ++file) WriteFile(file, 400);
  EXPECT_TRUE(HasOption("level0_file_num_compaction_trigger=4")) << "a small store";
  for (int file = 10; file < 25; ++file) WriteFile(file, 400);
  EXPECT_TRUE(HasOption("level0_file_num_compaction_trigger=8"));
  EXPECT_TRUE(HasOption("max_bytes_for_level_base=1048576"));
  for (int file = 25; file < 41; ++file) WriteFile(file, 400, 1000);
  EXPECT_TRUE(HasOption("level0_file_num_compaction_trigger=4")) << "a quarter is in tables";
  EXPECT_TRUE(HasOption("max_bytes_for_level_base=4194304"));
}

TEST_F(BlobGarbage, CollectingEndsWithTheGarbage) {
  const std::string collects = "enable_blob_garbage_collection=true";
  for (int turn = 0; turn < 2000 && !HasOption(collects); ++turn) WriteFile(turn % 30, turn < 30 ? 20 : 15);
  ASSERT_TRUE(HasOption(collects));
  ASSERT_TRUE(engine_->space()->Defragment().ok());
  engine_->space()->Maintain();
  EXPECT_FALSE(HasOption(collects));
}

// If RocksDB tunes the rate of flushes by demand, it allows only a twentieth after ten idle seconds. Then the next burst of
// writes stops for tens of seconds.
TEST(RocksEngine, AfterAPauseAFlushIsAsFastAsBefore) {
  constexpr size_t kBytes = 8 << 20;
  const std::string folder = ::testing::TempDir() + "regent_engine_pause_test";
  std::filesystem::remove_all(folder);
  const auto engine = *OpenRocksEngine(
      folder, 7, {.memory_bytes = 128 << 20, .flush_bytes_per_second = kBytes, .unsafe_no_sync = true});
  Batch batch;
  std::mt19937_64 random(1);
  for (size_t row = 0; row < kBytes / 1000; ++row) {
    std::string value(1000, '\0');
    for (char& c : value) c = static_cast<char>(random());  // cannot be compressed
    batch.Put("row" + std::to_string(row), value);
  }
  std::this_thread::sleep_for(std::chrono::seconds(11));
  engine->Write(batch);
  const auto begin = std::chrono::steady_clock::now();
  EXPECT_TRUE(engine->Flush().ok());
  EXPECT_LT(std::chrono::steady_clock::now() - begin,
            regent::testing::Allowed(std::chrono::seconds(10)));  // 20 s at a twentieth of the rate
}

// A power failure during a write to the MANIFEST: the file has its new length, but a part of the bytes is missing.
TEST(RocksEngine, ATornEndOfTheManifestIsNoCorruption) {
  const std::string folder = ::testing::TempDir() + "regent_manifest_test";
  std::filesystem::remove_all(folder);
  const RocksOptions options{.memory_bytes = 8 << 20};
  std::shared_ptr<Engine> engine = *OpenRocksEngine(folder, 1, options);
  const auto put_and_flush = [&](const std::string& row) {
    Batch batch;
    batch.Put(row, "1");
    engine->Write(batch);
    ASSERT_TRUE(engine->Flush().ok());
  };
  put_and_flush("a");
  std::string name;
  std::ifstream(folder + "/CURRENT") >> name;
  const std::string path = folder + "/" + name;
  const auto before = std::filesystem::file_size(path);
  put_and_flush("b");
  engine = nullptr;
  ASSERT_GT(std::filesystem::file_size(path), before + 20);
  std::fstream manifest(path, std::ios::in | std::ios::out | std::ios::binary);
  manifest.seekp(static_cast<std::streamoff>(before) + 12);
  manifest.write("\0\0\0\0\0\0\0\0", 8);
  manifest.close();

  engine = *OpenRocksEngine(folder, 1, options);
  std::string value;
  EXPECT_TRUE(engine->Get("a", &value));
  EXPECT_FALSE(engine->Get("b", &value)) << "its flush is no longer in the manifest";
  put_and_flush("b");
  engine = nullptr;
  engine = *OpenRocksEngine(folder, 1, options);
  EXPECT_TRUE(engine->Get("b", &value));
}

TEST(RocksEngine, AManifestWithNothingReadableIsRefused) {
  const std::string folder = ::testing::TempDir() + "regent_manifest_test";
  std::filesystem::remove_all(folder);
  const RocksOptions options{.memory_bytes = 8 << 20};
  std::shared_ptr<Engine> engine = *OpenRocksEngine(folder, 1, options);
  Batch batch;
  batch.Put("a", "1");
  engine->Write(batch);
  ASSERT_TRUE(engine->Flush().ok());
  engine = nullptr;
  std::string name;
  std::ifstream(folder + "/CURRENT") >> name;
  std::fstream manifest(folder + "/" + name, std::ios::in | std::ios::out | std::ios::binary);
  manifest.seekp(9);  // in the first record, so no record before it is readable
  manifest.write("\xff\xff\xff\xff", 4);
  manifest.close();
  EXPECT_TRUE(absl::IsDataLoss(OpenRocksEngine(folder, 1, options).status()));
}
#endif

INSTANTIATE_TEST_SUITE_P(Engines, EngineTest, ::testing::ValuesIn(Kinds()),
                         [](const auto& tested) { return tested.param.name; });

}  // namespace
}  // namespace regent::storage
