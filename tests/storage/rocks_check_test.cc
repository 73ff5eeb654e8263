// The check of a checkpoint, which guards snapshots, copies and scrubs.
#include "storage/engine/rocks_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <random>
#include <set>
#include <string>

#include "storage/disk/crc32c.h"
#include "storage/engine/rocks_engine.h"
#include "storage/engine/rocks_file_sums.h"
#include "storage/engine/rocks_reader.h"
#include "storage/engine/rocks_versions.h"
#include "storage/state/command.h"
#include "storage/state/state_machine.h"

namespace regent::storage {
namespace {

void FlipBitOfFile(const std::filesystem::path& path, std::streamoff at) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  const int byte = file.seekg(at).get();
  file.seekp(at).put(static_cast<char>(byte ^ 8));
}

void MakeCheckpointWithBlobs(const std::string& folder) {
  const auto store = *StateMachine::Open(*OpenRocksEngine(folder + "/store", 1, {.memory_bytes = 8 << 20}), {});
  std::mt19937_64 random(1);
  for (uint64_t index = 1; index <= 400; ++index) {
    std::string value(index % 20 == 0 ? 100'000 : 300, '\0');
    for (char& byte : value) byte = static_cast<char>(random());
    const api::PutRequest put{.key = "key" + std::to_string(index), .value = value};
    const raft::Entry entry{.index = {index}, .term = {1}, .data = EncodeCommand({.body = put})};
    store->Apply({&entry, 1}, [](std::string_view) { return false; });
  }
  ASSERT_TRUE(store->Flush().ok());
  store->Checkpoint(folder + "/checkpoint").IgnoreError();  // it has no members
}

TEST(RocksCheck, RK64_AFlippedBitInAnyFileOfACheckpointIsFound) {
  const std::string folder = ::testing::TempDir() + "regent_rocks_check_test", checkpoint = folder + "/checkpoint";
  std::filesystem::remove_all(folder);
  std::filesystem::create_directories(folder);
  MakeCheckpointWithBlobs(folder);
  std::set<std::string> kinds;
  for (const auto& file : std::filesystem::directory_iterator(checkpoint)) {
    const std::string kind =
        file.path().extension().string() + (file.path().stem().string().starts_with("MANIFEST") ? "MANIFEST" : "");
    if (kind != ".sst" && kind != ".blob" && kind != "MANIFEST") continue;
    kinds.insert(kind);
    for (const int fifth : {1, 2, 3}) {
      const auto at = static_cast<std::streamoff>(file.file_size()) * fifth / 5;
      FlipBitOfFile(file.path(), at);
      const absl::Status checked = Finish(*CheckRocksStore(checkpoint));
      EXPECT_TRUE(absl::IsDataLoss(checked)) << file.path() << " at " << at << ": " << checked;
      FlipBitOfFile(file.path(), at);
    }
  }
  EXPECT_EQ(kinds.size(), 3u);
  EXPECT_EQ(Finish(*CheckRocksStore(checkpoint)), absl::OkStatus());
  std::filesystem::remove_all(folder);
}

// A store with three blob files, of the rows a, b and c. Returns the second file.
std::filesystem::path MakeThreeBlobFiles(const std::string& folder) {
  std::filesystem::remove_all(folder);
  const auto engine = *OpenRocksEngine(folder, 1, {.memory_bytes = 8 << 20});
  std::mt19937_64 random(1);
  for (const char* row : {"a", "b", "c"}) {
    std::string value(100'000, '\0');
    for (char& byte : value) byte = static_cast<char>(random());
    Batch batch;
    batch.Put(row, value);
    engine->Write(batch);
    EXPECT_TRUE(engine->Flush().ok());
  }
  std::set<std::filesystem::path> blobs;
  for (const auto& file : std::filesystem::directory_iterator(folder)) {
    if (file.path().extension() == ".blob") blobs.insert(file.path());
  }
  EXPECT_EQ(blobs.size(), 3u);
  return *std::next(blobs.begin());
}

TEST(RocksCheck, AScrubAndAnInspectionNameADamagedBlobFile) {
  const std::string folder = ::testing::TempDir() + "regent_rocks_blob_name_test";
  const std::filesystem::path blob = MakeThreeBlobFiles(folder);
  const auto expect_named = [&] {
    EXPECT_THAT(Finish(*CheckRocksStore(folder)).ToString(), ::testing::HasSubstr(blob.string()));
    const auto reader = RocksReader::Open(folder);
    const absl::Status read =
        reader.ok() ? (*reader)->ForEach([](auto, auto) { return absl::OkStatus(); }) : reader.status();
    EXPECT_THAT(read.ToString(), ::testing::HasSubstr(blob.string()));
  };
  const auto size = static_cast<int>(std::filesystem::file_size(blob));
  // The magic number, the version, the column family, the compression, a record's header, key and value, and the footer.
  for (const int at : {0, 4, 8, 13, 30, 62, size / 2, size - 1}) {
    SCOPED_TRACE(at);
    FlipBitOfFile(blob, at);
    expect_named();
    FlipBitOfFile(blob, at);
  }
  for (const int rest : {size / 2, 0}) {
    std::filesystem::resize_file(blob, rest);
    expect_named();
  }
  std::filesystem::remove(blob);
  expect_named();
  std::filesystem::remove_all(folder);
}

TEST(RocksCheck, AReadNamesADamagedBlobFile) {
  ::testing::FLAGS_gtest_death_test_style = "threadsafe";
  const std::string folder = ::testing::TempDir() + "regent_rocks_blob_read_test";
  const auto read = [&](bool iterates) {
    const std::filesystem::path blob = MakeThreeBlobFiles(folder);
    FlipBitOfFile(blob, 50'000);
    const auto report = [&](const std::string& what) { std::_Exit(what.ends_with(" in " + blob.string()) ? 0 : 1); };
    const auto engine = *OpenRocksEngine(folder, 1, {.memory_bytes = 8 << 20, .on_damage = report});
    std::string value;
    engine->Get("c", &value);
    iterates ? engine->Iterate("z", Scope::kAll)->Seek("b") : static_cast<void>(engine->Get("b", &value));
  };
  for (const bool iterates : {false, true}) EXPECT_EXIT(read(iterates), ::testing::ExitedWithCode(0), "");
  std::filesystem::remove_all(folder);
}

FileSums::Result SumsOf(const std::string& checkpoint) {
  std::unique_ptr<rocksdb::DB> db;
  EXPECT_TRUE(OpenRocks({}, checkpoint, RocksAccess::kReadOnly, &db).ok());
  FileSums sums(*db);
  FileSums::Result result = FileSums::Result::kOpen;
  while (result == FileSums::Result::kOpen) result = sums.Step(4096);
  return result;
}

TEST(RocksCheck, TheChecksumsOfItsFilesProveACheckpointIntact) {
  const std::string folder = ::testing::TempDir() + "regent_rocks_sums_test", checkpoint = folder + "/checkpoint";
  std::filesystem::remove_all(folder);
  std::filesystem::create_directories(folder);
  MakeCheckpointWithBlobs(folder);
  EXPECT_EQ(SumsOf(checkpoint), FileSums::Result::kIntact);
  std::filesystem::path blob, table;
  for (const auto& file : std::filesystem::directory_iterator(checkpoint)) {
    if (file.path().extension() == ".blob") blob = file.path();
    if (file.path().extension() == ".sst") table = file.path();
  }
  FlipBitOfFile(table, static_cast<std::streamoff>(std::filesystem::file_size(table)) - 14);  // its footer's padding
  EXPECT_EQ(SumsOf(checkpoint), FileSums::Result::kUnproven);
  EXPECT_EQ(Finish(*CheckRocksStore(checkpoint)), absl::OkStatus());
  std::filesystem::remove(blob);
  EXPECT_TRUE(absl::IsDataLoss(Finish(*CheckRocksStore(checkpoint))));
  std::filesystem::remove_all(folder);
}

TEST(RocksCheck, AFileIsReadUnlessItWasWrittenWithTheRightChecksum) {
  const std::string folder = ::testing::TempDir() + "regent_rocks_known_test", checkpoint = folder + "/checkpoint";
  std::filesystem::remove_all(folder);
  std::filesystem::create_directories(folder);
  MakeCheckpointWithBlobs(folder);
  std::filesystem::path blob;
  for (const auto& file : std::filesystem::directory_iterator(checkpoint)) {
    if (file.path().extension() == ".blob") blob = file.path();
  }
  const auto crc_now = [&] {
    std::string bytes;
    EXPECT_TRUE(rocksdb::ReadFileToString(rocksdb::Env::Default(), blob, &bytes).ok());
    return FileCrcs{{blob.filename(), Crc32c(bytes)}};
  };
  const auto check_knowing = [&](const FileCrcs& written) {
    const std::unique_ptr<FileCheck> check = CheckRocksStore(checkpoint);
    check->Know(written);
    return Finish(*check);
  };
  const FileCrcs intact = crc_now();
  FlipBitOfFile(blob, 50'000);
  EXPECT_TRUE(absl::IsDataLoss(check_knowing(crc_now()))) << "it has arrived damaged";
  EXPECT_TRUE(absl::IsDataLoss(check_knowing({})));
  EXPECT_EQ(check_knowing(intact), absl::OkStatus()) << "it was read again";
  std::filesystem::remove_all(folder);
}

TEST(RocksCheck, AStoreWithoutChecksumsOfFilesIsCheckedRowByRow) {
  const std::string folder = ::testing::TempDir() + "regent_rocks_no_sums_test";
  std::filesystem::remove_all(folder);
  rocksdb::Options options;
  options.create_if_missing = true;
  options.enable_blob_files = true;
  std::unique_ptr<rocksdb::DB> db;
  ASSERT_TRUE(OpenRocks(options, folder, RocksAccess::kReadWrite, &db).ok());
  ASSERT_TRUE(db->Put({}, "row", std::string(10'000, 'v')).ok() && db->Flush({}).ok());
  db = nullptr;
  EXPECT_EQ(SumsOf(folder), FileSums::Result::kUnproven);
  EXPECT_EQ(Finish(*CheckRocksStore(folder)), absl::OkStatus());
  for (const auto& file : std::filesystem::directory_iterator(folder)) {
    if (file.path().extension() == ".blob") FlipBitOfFile(file.path(), 5'000);
  }
  EXPECT_TRUE(absl::IsDataLoss(Finish(*CheckRocksStore(folder))));
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace regent::storage
