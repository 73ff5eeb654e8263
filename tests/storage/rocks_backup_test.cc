// Backups of a real RocksDB store: what they hold, and what they must not hold.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <thread>

#include "api/contract/status_macros.h"
#include "storage/backup/backup_folder.h"
#include "storage/backup/backup_reader.h"
#include "storage/backup/backup_writer.h"
#include "storage/backup/secrets.h"
#include "storage/cluster/archive_rows.h"
#include "storage/cluster/archived_settings.h"
#include "storage/cluster/witness_record.h"
#include "storage/disk/posix_files.h"
#include "storage/engine/keys.h"
#include "storage/engine/rocks_engine.h"
#include "storage/state/detached_store.h"
#include "storage/state/state_machine.h"
#include "tests/storage/store_fixture.h"

namespace regent::storage {
namespace {

class RocksBackupTest : public ::testing::Test {
 protected:
  RocksBackupTest() {
    std::filesystem::remove_all(root_);
    std::filesystem::create_directories(root_);
    engine_ = *OpenRocksEngine(root_ + "/store", 1, kSmall);
    machine_ = *StateMachine::Open(engine_, {});
  }

  void ApplyPut(uint64_t index) {
    const std::string value(index % 3 == 0 ? 3000 : 100, static_cast<char>('a' + index % 20));  // some in blob files
    const raft::Entry entry =
        Store::EntryOf(index, api::PutRequest{.key = "key" + std::to_string(index % 500), .value = value});
    machine_->Apply({&entry, 1}, nullptr);
  }
  absl::StatusOr<WrittenBackup> Write(BackupMutant mutant = BackupMutant::kNone) {
    revision_ = machine_->view()->revision().value;
    const std::string links = root_ + "/links";
    std::filesystem::remove_all(links);
    REGENT_RETURN_IF_ERROR(engine_->Checkpoint(links, {}).status());
    REGENT_RETURN_IF_ERROR(RemoveSecrets(links, KeepHarmlessPart));
    const BackupFacts facts{
        .cluster_id = 1, .incarnation = 2, .unix_seconds = 100, .revision = static_cast<uint64_t>(revision_)};
    return WriteBackup(files_, links, root_ + "/backups", facts, {.mutant = mutant},
                       [](size_t) { return absl::OkStatus(); });
  }
  // The hash of the history up to the revision of the last backup, in a store that was restored from it.
  absl::StatusOr<uint32_t> RestoredHash() {
    REGENT_ASSIGN_OR_RETURN(const std::optional<FoundBackup> found, FindBackup(files_, root_ + "/backups"));
    REGENT_RETURN_IF_ERROR(CopyStore(files_, *found, files_, root_ + "/restored", [](uint64_t) {}));
    REGENT_ASSIGN_OR_RETURN(const std::shared_ptr<Engine> engine, OpenRocksEngine(root_ + "/restored", 1, kSmall));
    REGENT_RETURN_IF_ERROR(DetachStore(*engine).status());
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<StateMachine> machine, StateMachine::Open(engine, {}));
    EXPECT_EQ(machine->applied(), kImportedIndex);
    return HashOf(*machine);
  }
  absl::StatusOr<uint32_t> HashOf(const StateMachine& machine) const {
    REGENT_ASSIGN_OR_RETURN(const api::HashKvResult result, machine.view()->HashKv(revision_, never_));
    return result.hash;
  }

  static inline const RocksOptions kSmall{.memory_bytes = 8 << 20};
  const std::string root_ = ::testing::TempDir() + "regent_backup_test";
  const std::atomic<bool> never_{false};
  PosixFiles files_;
  std::shared_ptr<Engine> engine_;
  std::unique_ptr<StateMachine> machine_;
  int64_t revision_ = 0;
};

TEST_F(RocksBackupTest, ABackupBesideWritesHasTheHistoryOfItsRevision) {
  std::atomic<uint64_t> applied{0};
  const std::jthread writer([&](const std::stop_token& stop) {
    for (uint64_t index = 1; !stop.stop_requested(); applied = index++) ApplyPut(index);
  });
  for (uint64_t round = 1; round <= 3; ++round) {
    while (applied < 1000 * round) std::this_thread::yield();
    const absl::StatusOr<WrittenBackup> written = Write();
    ASSERT_TRUE(written.ok()) << written.status();
    const absl::StatusOr<uint32_t> restored = RestoredHash();
    ASSERT_TRUE(restored.ok()) << restored.status();
    EXPECT_EQ(*restored, *HashOf(*machine_)) << "at revision " << revision_;
  }
}

TEST_F(RocksBackupTest, ABackupOfAnIdleStoreCopiesNextToNothing) {
  for (uint64_t index = 1; index <= 2000; ++index) ApplyPut(index);
  ASSERT_TRUE(Write().ok());
  const absl::StatusOr<WrittenBackup> written = Write();
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_LT(written->copied_bytes, written->bytes / 10);
}

// The secrets are in former and present versions of rows, in several tables, and in blob files.
TEST_F(RocksBackupTest, NoFileHasASecretAndAllChecksumsHold) {
  std::mt19937 random(1);
  std::vector<std::string> secrets;
  Batch batch;
  for (const size_t bytes : {40, 3000, 3000, 40}) {
    const auto draw = [&] {
      std::string& secret = secrets.emplace_back(bytes, '\0');
      std::ranges::generate(secret, [&random] { return static_cast<char>(random()); });
      return secret;
    };
    batch.Put(kSiteRow, "timeline" + draw());
    batch.Put(kWitnessRow, EncodeWitnessRecord({.id = 1, .to = "s3://b/w", .access = draw()}));
    batch.Put(std::string(kSettingRows) + kFleetAccessSetting, draw());
    batch.Put(kMoveSourceRow, draw());
    engine_->Write(std::exchange(batch, {}));
    for (uint64_t index = machine_->applied().value + 1, end = index + 300; index < end; ++index) ApplyPut(index);
    ASSERT_TRUE(engine_->Flush().ok());
    if (secrets.size() == 8) {
      ASSERT_TRUE(engine_->space()->Defragment().ok());
    }
  }
  const auto count_secrets = [&secrets](const std::string& folder) {
    std::string all;
    for (const auto& file : std::filesystem::directory_iterator(folder))
      all.append(std::istreambuf_iterator<char>(std::ifstream(file.path()).rdbuf()), {});
    return std::ranges::count_if(secrets,
                                 [&all](const std::string& secret) { return all.contains(secret.substr(10, 16)); });
  };
  ASSERT_TRUE(Write().ok());
  EXPECT_GE(count_secrets(root_ + "/store"), 8) << "the search must find the secrets of the original";
  EXPECT_EQ(count_secrets(root_ + "/backups/files"), 0);

  ASSERT_TRUE(CopyStore(files_, *FindBackup(files_, root_ + "/backups").value(), files_, root_ + "/copy", [](uint64_t) {
              }).ok());
  const std::shared_ptr<Engine> copy = OpenRocksEngine(root_ + "/copy", 1, kSmall).value();
  EXPECT_EQ(LoadArchive(*copy).timeline, ReadBigEndian64("timeline"));
  EXPECT_EQ(ReadArchivedSettings(*copy, 19), (SettingMap{{kExpectWitnessSetting, "s3://b/w"}}));
  EXPECT_EQ(RestoredHash().value(), *HashOf(*machine_));
}

// RocksDB appends to its MANIFEST, so the name alone does not tell whether a file has changed.
TEST_F(RocksBackupTest, ThePlantedBugShowsInTheRestoredStore) {
  for (const BackupMutant mutant : {BackupMutant::kNone, BackupMutant::kKeepsNames}) {
    for (uint64_t index = machine_->applied().value + 1, end = index + 500; index < end; ++index) ApplyPut(index);
    ASSERT_TRUE(Write(mutant).ok());
    const absl::StatusOr<uint32_t> restored = RestoredHash();
    EXPECT_EQ(restored.ok() && *restored == *HashOf(*machine_), mutant == BackupMutant::kNone);
  }
}

}  // namespace
}  // namespace regent::storage
