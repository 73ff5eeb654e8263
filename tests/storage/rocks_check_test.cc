// The check of a checkpoint, which guards snapshots, copies and scrubs.
#include "storage/engine/rocks_check.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <random>
#include <set>
#include <string>

#include "storage/engine/rocks_engine.h"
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

}  // namespace
}  // namespace regent::storage
