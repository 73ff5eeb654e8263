// Backups: what they share, what they survive, and what a restored store holds.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "api/contract/status_macros.h"
#include "storage/backup/backup_folder.h"
#include "storage/backup/backup_reader.h"
#include "storage/backup/backup_writer.h"
#include "storage/mvcc/clock_revision.h"
#include "storage/state/detached_store.h"
#include "storage/state/state_machine.h"
#include "tests/storage/store_fixture.h"
#include "tests/support/memory_disk.h"
#include "tests/support/memory_engine.h"

namespace regent::storage {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr char kCopy[] = "/copy";  // stands for the result of Engine::Checkpoint
constexpr char kFolder[] = "/backups/n1";
constexpr BackupFacts kFacts{.cluster_id = 1, .incarnation = 2, .unix_seconds = 100, .revision = 3};

using Content = std::map<std::string, std::string>;

absl::Status NoPause(size_t) { return absl::OkStatus(); }

absl::StatusOr<Content> Restore(testing::MemoryDisk& disk, const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<FoundBackup> found, FindBackup(disk, path));
  REGENT_RETURN_IF_ERROR(CopyStore(disk, *found, disk, "/restored", [](uint64_t) {}));
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, disk.List("/restored"));
  Content content;
  for (const std::string& name : names) content[name] = disk.Content("/restored/" + name);
  return content;
}

// A disk with a defect: one file cannot be read until it is replaced.
class DefectiveDisk final : public testing::MemoryDisk {
 public:
  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    if (path == unreadable) return absl::InternalError("read " + path + ": Input/output error");
    return testing::MemoryDisk::Open(path, mode);
  }
  absl::Status Rename(const std::string& from, const std::string& to) override {
    if (to == unreadable) unreadable.clear();
    return testing::MemoryDisk::Rename(from, to);
  }
  std::string unreadable;  // a path
};

class BackupTest : public ::testing::Test {
 protected:
  BackupTest() {
    for (const char* folder : {kCopy, "/backups"}) EXPECT_TRUE(disk_.CreateFolder(folder).ok());
  }

  // Creates or replaces a file of the store.
  void Put(const std::string& name, const std::string& content) {
    const std::string path = std::string(kCopy) + "/" + name;
    if (*disk_.Exists(path)) {
      EXPECT_TRUE(disk_.Remove(path).ok());
    }
    const std::unique_ptr<File> file = *disk_.Open(path, OpenMode::kCreateNew);
    EXPECT_TRUE(file->WriteAt(0, content).ok());
    EXPECT_TRUE(file->SyncData().ok());
    EXPECT_TRUE(disk_.SyncFolder(kCopy).ok());
  }
  absl::StatusOr<WrittenBackup> Write(const BackupOptions& options = {}, const BackupFacts& facts = kFacts) {
    return WriteBackup(disk_, kCopy, kFolder, facts, options, NoPause);
  }
  // The path of the only stored file with this name.
  std::string StoredPath(const std::string& name) {
    const absl::StatusOr<std::vector<StoredFile>> stored = ListStoredFiles(disk_, kFolder);
    for (const StoredFile& file : *stored) {
      if (file.name == name) return StoredFilePath(kFolder, file);
    }
    ADD_FAILURE() << name << " is not stored";
    return "";
  }

  DefectiveDisk disk_;
};

TEST_F(BackupTest, AFileThatDidNotChangeIsCopiedOnce) {
  Put("1.sst", std::string(5000, 'a'));
  Put("MANIFEST", "one");
  absl::StatusOr<WrittenBackup> written = Write();
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_EQ(written->copied_bytes, 5003u);
  Put("2.sst", "b");
  Put("MANIFEST", "two");
  written = Write();
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_EQ(written->copied_bytes, 4u);
  EXPECT_EQ(written->bytes, 5004u);
  EXPECT_EQ(*Restore(disk_, BackupPath(kFolder, 1)), (Content{{"1.sst", std::string(5000, 'a')}, {"MANIFEST", "one"}}));
  EXPECT_EQ(*Restore(disk_, kFolder),
            (Content{{"1.sst", std::string(5000, 'a')}, {"2.sst", "b"}, {"MANIFEST", "two"}}));
}

TEST_F(BackupTest, OnlyTheNewestBackupsAndTheirFilesAreKept) {
  for (const char* content : {"one", "two", "three", "four"}) {
    Put("MANIFEST", content);
    ASSERT_TRUE(Write({.keep = 2}).ok());
  }
  EXPECT_THAT(*BackupNumbers(disk_, kFolder), ElementsAre(3, 4));
  EXPECT_EQ(disk_.List(StoredFilesFolder(kFolder))->size(), 2u);
  EXPECT_EQ(*Restore(disk_, BackupPath(kFolder, 3)), (Content{{"MANIFEST", "three"}}));
}

// Otherwise its space could be what the next backup lacks.
TEST_F(BackupTest, AnUnfinishedCopyIsDeletedFirst) {
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  (*disk_.Open("/backups/n1/files/new", OpenMode::kCreateNew))->WriteAt(0, std::string(100'000, 'x')).IgnoreError();
  Put("2.sst", std::string(50'000, 'b'));
  disk_.set_capacity(disk_.bytes_used() + 10'000);
  const absl::StatusOr<WrittenBackup> written = Write({.free_bytes_min = 0});
  EXPECT_TRUE(written.ok()) << written.status();
}

TEST_F(BackupTest, FilesOfOthersStay) {
  for (const char* folder : {kFolder, "/backups/n1/files"}) ASSERT_TRUE(disk_.CreateFolder(folder).ok());
  ASSERT_TRUE(disk_.Open("/backups/n1/files/photos.tar", OpenMode::kCreateNew).ok());
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  EXPECT_TRUE(*disk_.Exists("/backups/n1/files/photos.tar"));
}

TEST_F(BackupTest, DamageIsFoundByTheRestoreAndRepairedByALaterBackup) {
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  disk_.Damage(StoredPath("1.sst"), 2, "X");
  const absl::Status restored = Restore(disk_, kFolder).status();
  EXPECT_TRUE(absl::IsDataLoss(restored)) << restored;
  EXPECT_THAT(std::string(restored.message()), HasSubstr(StoredPath("1.sst") + " is damaged"));
  const absl::StatusOr<WrittenBackup> written = Write({.reread_every = 1});
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_EQ(written->repaired, 1u);
  for (const uint64_t number : {1, 2}) {
    EXPECT_EQ(*Restore(disk_, BackupPath(kFolder, number)), (Content{{"1.sst", "content"}}));
  }
}

TEST_F(BackupTest, AFileThatCannotBeReadIsReplacedToo) {
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  disk_.unreadable = StoredPath("1.sst");
  const absl::StatusOr<WrittenBackup> written = Write({.reread_every = 1});
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_EQ(written->repaired, 1u);
  EXPECT_EQ(*Restore(disk_, BackupPath(kFolder, 1)), (Content{{"1.sst", "content"}}));
}

TEST_F(BackupTest, AFileThatLostItsEndIsReplacedByTheNextBackup) {
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  const std::string path = StoredPath("1.sst");
  ASSERT_TRUE(disk_.Remove(path).ok());
  ASSERT_TRUE((*disk_.Open(path, OpenMode::kCreateNew))->WriteAt(0, "con").ok());
  const absl::StatusOr<WrittenBackup> written = Write({.reread_every = 1'000'000});
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_EQ(written->repaired, 1u);
  EXPECT_EQ(*Restore(disk_, BackupPath(kFolder, 1)), (Content{{"1.sst", "content"}}));
}

TEST_F(BackupTest, ABackupThatWasEndedIsNotCompleted) {
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  const auto end = [](size_t) { return absl::CancelledError(); };
  EXPECT_TRUE(absl::IsCancelled(WriteBackup(disk_, kCopy, kFolder, kFacts, {}, end).status()));
  EXPECT_THAT(*BackupNumbers(disk_, kFolder), ElementsAre(1));
}

TEST_F(BackupTest, EachSharedFileIsReadAgainOnceInAWhile) {
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  disk_.Damage(StoredPath("1.sst"), 2, "X");
  uint64_t repaired = 0;
  for (int i = 0; i < 5; ++i) repaired += Write({.reread_every = 5})->repaired;
  EXPECT_EQ(repaired, 1u);
}

TEST_F(BackupTest, ADamagedStoreReplacesNoGoodCopy) {
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  disk_.Damage(StoredPath("1.sst"), 2, "X");
  disk_.Damage("/copy/1.sst", 0, "Y");
  EXPECT_THAT(std::string(Write({.reread_every = 1}).status().message()), HasSubstr("1.sst has changed"));
}

// The disk damages what is written to it.
absl::Status WriteToABadDisk(BackupMutant mutant) {
  testing::MemoryDisk disk;
  for (const char* folder : {kCopy, "/backups"}) EXPECT_TRUE(disk.CreateFolder(folder).ok());
  EXPECT_TRUE((*disk.Open("/copy/1.sst", OpenMode::kCreateNew))->WriteAt(0, "content").ok());
  const std::string written = StoredFilesFolder(kFolder) + "/new";
  disk.set_observer([&](uint64_t) {
    if (*disk.Exists(written) && !disk.Content(written).empty()) disk.Damage(written, 3, "X");
  });
  return WriteBackup(disk, kCopy, kFolder, kFacts, {.mutant = mutant}, NoPause).status();
}

TEST(BackupVerification, ReadsBackWhatItHasWritten) {
  EXPECT_TRUE(absl::IsDataLoss(WriteToABadDisk(BackupMutant::kNone)));
  EXPECT_TRUE(WriteToABadDisk(BackupMutant::kNotReadBack).ok()) << "the planted bug does not show";
}

TEST_F(BackupTest, AfterACrashEveryBackupThatIsListedCanBeRestored) {
  Put("1.sst", "one");
  Put("MANIFEST", "old");
  ASSERT_TRUE(Write().ok());
  const Content first = *Restore(disk_, kFolder);
  Put("2.sst", "two");
  Put("MANIFEST", "new");
  std::vector<std::unique_ptr<testing::MemoryDisk>> crashed;
  disk_.set_observer([&](uint64_t) {
    for (const bool survives : {false, true}) {
      crashed.push_back(disk_.AfterCrash([survives](const testing::UnsyncedPiece&) { return survives; }));
    }
  });
  ASSERT_TRUE(Write({.keep = 1}).ok());
  disk_.set_observer(nullptr);
  const Content second = *Restore(disk_, kFolder);
  std::map<uint64_t, int> restored;  // by number
  for (const std::unique_ptr<testing::MemoryDisk>& disk : crashed) {
    const std::vector<uint64_t> numbers = *BackupNumbers(*disk, kFolder);
    EXPECT_FALSE(numbers.empty());
    for (const uint64_t number : numbers) {
      const absl::StatusOr<Content> content = Restore(*disk, BackupPath(kFolder, number));
      ASSERT_TRUE(content.ok()) << content.status();
      EXPECT_EQ(*content, number == 1 ? first : second);
      ++restored[number];
    }
    const absl::StatusOr<WrittenBackup> next = WriteBackup(*disk, kCopy, kFolder, kFacts, {}, NoPause);
    ASSERT_TRUE(next.ok()) << next.status();
    EXPECT_EQ(*Restore(*disk, kFolder), second);
  }
  EXPECT_GT(restored[1], 10);
  EXPECT_GT(restored[2], 1);
}

TEST_F(BackupTest, RefusesTheBackupsOfOthersAndAFullDisk) {
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  BackupFacts other = kFacts;
  other.cluster_id = 0xc2;
  EXPECT_THAT(std::string(Write({}, other).status().message()),
              HasSubstr("/backups/n1 has backups of the cluster 1, but this one is c2"));
  other = kFacts;
  other.incarnation = 9;
  ASSERT_TRUE(Write({}, other).ok()) << "a member that was restored continues";
  EXPECT_THAT(std::string(Write({.own_last = 1}).status().message()), HasSubstr("another server also backs up into"));
  EXPECT_TRUE(Write({.own_last = 2}, other).ok());
  --other.revision;
  for (const uint64_t incarnation : {10, 9}) {  // the data was lost, or an old copy of it was put back
    other.incarnation = incarnation;
    EXPECT_THAT(std::string(Write({}, other).status().message()),
                HasSubstr("less data than its last backup /backups/n1/backup-000003"));
  }
  Put("2.sst", std::string(5000, 'b'));
  disk_.set_capacity(disk_.bytes_used() + 1000);
  const uint64_t refused = disk_.refused_for_space();
  EXPECT_TRUE(absl::IsResourceExhausted(Write().status()));
  EXPECT_EQ(disk_.refused_for_space(), refused) << "nothing was written";
}

// Its last space belongs to the store and the log, which may be on the same disk.
TEST_F(BackupTest, NeverFillsTheDisk) {
  Put("1.sst", std::string(5000, 'a'));
  Put("2.sst", std::string(5000, 'b'));
  disk_.set_capacity(disk_.bytes_used() + BackupOptions().free_bytes_min + 9000);
  EXPECT_TRUE(absl::IsResourceExhausted(Write().status()));
  EXPECT_TRUE(disk_.List(StoredFilesFolder(kFolder))->empty());
  disk_.set_capacity(disk_.bytes_used() + BackupOptions().free_bytes_min + 20'000);
  const auto others_need_space = [this](size_t) {
    disk_.set_capacity(disk_.bytes_used() + BackupOptions().free_bytes_min);
    return absl::OkStatus();
  };
  const absl::Status written = WriteBackup(disk_, kCopy, kFolder, kFacts, {}, others_need_space).status();
  EXPECT_TRUE(absl::IsResourceExhausted(written)) << written;
  EXPECT_EQ(disk_.List(StoredFilesFolder(kFolder))->size(), 1u);
}

TEST_F(BackupTest, ToKeepFewerBackupsMakesSpaceOnAFullDisk) {
  for (const char content : {'a', 'b', 'c'}) {
    Put("1.sst", std::string(5000, content));
    ASSERT_TRUE(Write().ok());
  }
  Put("1.sst", std::string(5000, 'd'));
  disk_.set_capacity(disk_.bytes_used() + BackupOptions().free_bytes_min);
  EXPECT_TRUE(absl::IsResourceExhausted(Write().status()));
  const absl::StatusOr<WrittenBackup> written = Write({.keep = 1});
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_THAT(*BackupNumbers(disk_, kFolder), ElementsAre(4));
}

// A network file system renames a file that is deleted while a program reads it, and refuses to delete it again.
TEST_F(BackupTest, AFileThatCannotBeDeletedPreventsNoBackup) {
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  ASSERT_TRUE(disk_.CreateFolder(StoredFilesFolder(kFolder) + "/.nfs1").ok());  // the disk deletes no folders
  EXPECT_TRUE(Write().ok());
}

TEST_F(BackupTest, InAFolderOfSeveralMembersTheNewestBackupCounts) {
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  const auto write_as = [this](const std::string& member, const BackupFacts& facts) {
    ASSERT_TRUE(WriteBackup(disk_, kCopy, "/backups/" + member, facts, {}, NoPause).ok());
  };
  BackupFacts facts = kFacts;
  facts.unix_seconds = 200;
  write_as("n2", facts);
  facts.unix_seconds = 150;
  write_as("n3", facts);
  EXPECT_EQ((*FindBackup(disk_, "/backups"))->path, "/backups/n2/backup-000001");
  EXPECT_EQ((*FindBackup(disk_, kFolder))->path, "/backups/n1/backup-000001");
  facts.cluster_id = 7;
  write_as("other", facts);
  EXPECT_TRUE(absl::IsFailedPrecondition(FindBackup(disk_, "/backups").status()));
  EXPECT_TRUE(absl::IsNotFound(FindBackup(disk_, kCopy).status()));
  EXPECT_FALSE(FindBackup(disk_, "/copy/1.sst")->has_value()) << "another kind of file";
}

TEST_F(BackupTest, TheBackupsOfAMemberThatHasLostTheOthersAreNotTheNewest) {
  Put("1.sst", "content");
  ASSERT_TRUE(Write().ok());
  const BackupFacts old{.cluster_id = 1, .incarnation = 5, .unix_seconds = kFacts.unix_seconds + 9000, .revision = 2};
  ASSERT_TRUE(WriteBackup(disk_, kCopy, "/backups/n2", old, {}, NoPause).ok());
  EXPECT_EQ((*FindBackup(disk_, "/backups"))->path, "/backups/n1/backup-000001");
}

TEST_F(BackupTest, AMemberMayHaveTheNameFiles) {
  Put("1.sst", "content");
  ASSERT_TRUE(WriteBackup(disk_, kCopy, "/backups/files", kFacts, {}, NoPause).ok());
  for (const char* path : {"/backups", "/backups/files"}) {
    const absl::StatusOr<std::optional<FoundBackup>> found = FindBackup(disk_, path);
    ASSERT_TRUE(found.ok()) << found.status();
    EXPECT_EQ((*found)->path, "/backups/files/backup-000001");
  }
}

TEST(BackupsAfterARestore, OnlyARestoredClusterTakesOverTheFolder) {
  constexpr uint64_t kToday = 1'800'000'000;
  testing::MemoryDisk disk;
  for (const char* folder : {kCopy, "/backups"}) ASSERT_TRUE(disk.CreateFolder(folder).ok());
  const auto write = [&](uint64_t cluster, uint64_t revision) {
    return WriteBackup(disk, kCopy, kFolder, {cluster, 2, kToday, revision}, {.free_bytes_min = 0}, NoPause);
  };
  ASSERT_TRUE(write(1, 100).ok());
  EXPECT_THAT(write(2, 1'000'000).status().ToString(), HasSubstr("has backups of the cluster"));
  EXPECT_EQ(write(2, ClockRevision(kToday + 1)).value().number, 1u);
  EXPECT_EQ(FindBackup(disk, "/backups").value()->backup.facts.cluster_id, 2u);
  EXPECT_EQ(FindBackup(disk, "/backups/former-clusters").value()->backup.facts.cluster_id, 1u);
}

// The rows of a store on this disk after it was detached.
std::map<std::string, std::string, std::less<>> Detached(const MemoryDisk& disk) {
  const auto copy = std::make_shared<MemoryDisk>(disk);
  MemoryEngine engine(copy);
  EXPECT_TRUE(DetachStore(engine).ok());
  EXPECT_TRUE(engine.Flush().ok());
  return copy->rows;
}

TEST(DetachedStore, HoldsNothingOfAnIncompleteEntry) {
  const auto disk = std::make_shared<MemoryDisk>();
  const auto engine = std::make_shared<MemoryEngine>(disk);
  const std::unique_ptr<StateMachine> machine = *StateMachine::Open(engine, {.chunk_bytes_max = 1000});
  uint64_t index = 0;
  const auto apply = [&](api::WriteRequest request) {
    const raft::Entry entry = Store::EntryOf(++index, std::move(request));
    machine->Apply({&entry, 1}, nullptr);
  };
  for (int i = 0; i < 100; ++i) apply(api::PutRequest{.key = "key" + std::to_string(i), .value = "value"});
  ASSERT_TRUE(engine->Flush().ok());
  const auto rows = disk->rows;
  const auto before = Detached(*disk);
  apply(api::DeleteRangeRequest{.key = "key", .range_end = "kez"});
  ASSERT_GT(engine->unflushed_batches(), 5u);
  while (engine->unflushed_batches() > 1) {
    engine->FlushBatches(1);
    EXPECT_NE(disk->rows, rows);
    EXPECT_EQ(Detached(*disk), before);
  }
  engine->FlushBatches(1);
  EXPECT_NE(Detached(*disk), before);
}

TEST(DetachedStore, ARaisedRevisionCompactsEverythingBeforeIt) {
  const auto engine = std::make_shared<MemoryEngine>(std::make_shared<MemoryDisk>());
  {
    const std::unique_ptr<StateMachine> machine = *StateMachine::Open(engine, {});
    const raft::Entry entry = Store::EntryOf(1, api::PutRequest{.key = "a", .value = "value"});
    machine->Apply({&entry, 1}, nullptr);
  }
  EXPECT_EQ(*DetachStore(*engine, {.revision = 1002}), 1002);
  const std::unique_ptr<StateMachine> machine = *StateMachine::Open(engine, {});
  EXPECT_EQ(machine->applied(), kImportedIndex);
  EXPECT_EQ(machine->view()->revision().value, 1002);
  EXPECT_EQ(machine->view()->compacted().value, 1002);
  EXPECT_EQ(machine->view()->Range({.key = "a"})->count, 1);
}

}  // namespace
}  // namespace regent::storage
