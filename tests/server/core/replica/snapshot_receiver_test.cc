// What a received snapshot leaves on the disk.
#include "server/core/replica/snapshot_receiver.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "storage/disk/crc32c.h"
#include "tests/server/core/replica/snapshot_offers.h"
#include "tests/sim/scheduler.h"
#include "tests/support/memory_disk.h"
#include "tests/support/memory_snapshots.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class SnapshotReceiverTest : public ::testing::Test {
 protected:
  SnapshotReceiverTest() { EXPECT_TRUE(disk_.CreateFolder(regent::testing::MemorySnapshots::kFolder).ok()); }
  ~SnapshotReceiverTest() override {
    loop_->Kill();
    pool_->Kill();
  }

  void Run(int turns) {
    for (int turn = 0; turn < turns; ++turn) {
      scheduler_.RunFor(milliseconds(10));
      if (connected_) offers_.Deliver();
    }
  }
  // Delivers nothing.
  void Wait(Duration time) {
    for (Duration passed{0}; passed < time; passed += seconds(1)) {
      receiver_.Tick();
      scheduler_.RunFor(seconds(1));
    }
  }
  bool Exists(const std::string& folder) {
    return *disk_.Exists(std::string(regent::testing::MemorySnapshots::kFolder) + "/" + folder);
  }

  sim::Scheduler scheduler_{1};
  const std::unique_ptr<sim::SimulatedLoop> loop_ = scheduler_.NewLoop("raft");
  const std::unique_ptr<sim::SimulatedLoop> pool_ = scheduler_.NewLoop("pool", {.parallel = true});
  regent::testing::MemoryDisk disk_;
  std::shared_ptr<storage::MemoryDisk> store_ = std::make_shared<storage::MemoryDisk>();
  regent::testing::MemorySnapshots snapshots_{disk_, store_, 1};
  Metrics metrics_;
  SnapshotReceiver* receiving_ = nullptr;
  SnapshotOffers offers_{disk_, receiving_};
  bool connected_ = true;
  int arrived_ = 0;
  SnapshotReceiver receiver_{
      {3},
      {.raft_loop = *loop_, .background = *pool_, .transport = offers_, .metrics = metrics_, .snapshots = &snapshots_},
      {},
      {.wanted = [](raft::Index) { return true; }, .arrived = [this](auto) { ++arrived_; }}};
};

TEST_F(SnapshotReceiverTest, ASnapshotThatIsNotInstalledTakesNoSpace) {
  receiving_ = &receiver_;
  const storage::SnapshotFacts first = offers_.Make(1, 10), second = offers_.Make(2, 20);
  receiver_.OnOffer({1}, offers_.Offer(1, first));
  Run(400);
  ASSERT_EQ(arrived_, 1);
  ASSERT_TRUE(Exists("received"));
  receiver_.OnInstalled(false);
  receiver_.OnOffer({1}, offers_.Offer(2, second));  // before the first one is deleted
  Run(2);
  EXPECT_FALSE(Exists("received"));
  Run(400);
  EXPECT_EQ(arrived_, 2) << "an offer was lost";
}

TEST_F(SnapshotReceiverTest, OneMorePieceArrivesWhileTheDiskWrites) {
  receiving_ = &receiver_;
  const SnapshotOffer offer = offers_.Offer(1, offers_.Make(1, 10));
  receiver_.OnOffer({1}, offer);
  scheduler_.RunFor(milliseconds(10));
  for (int turn = 0; turn < 5; ++turn) offers_.Deliver();  // the pool does not run meanwhile
  scheduler_.RunFor(milliseconds(10));
  EXPECT_EQ(receiver_.bytes_received(), 2 * 64u);
  Run(400);
  EXPECT_EQ(arrived_, 1);
  EXPECT_EQ(receiver_.bytes_received(), offer.files.at(0).bytes);
}

TEST_F(SnapshotReceiverTest, AnIncompleteSnapshotTakesNoSpaceWhenItsSenderIsGone) {
  receiving_ = &receiver_;
  receiver_.OnOffer({1}, offers_.Offer(1, offers_.Make(1, 10)));
  Run(2);
  ASSERT_TRUE(Exists("receiving"));
  connected_ = false;
  Wait(storage::kSnapshotResumesWithin + seconds(2));
  EXPECT_FALSE(Exists("receiving"));
}

TEST_F(SnapshotReceiverTest, ATransferResumesAfterAnOutage) {
  receiving_ = &receiver_;
  const SnapshotOffer offer = offers_.Offer(1, offers_.Make(1, 10));
  receiver_.OnOffer({1}, offer);
  Run(4);
  Wait(seconds(100));
  ASSERT_GT(receiver_.bytes_received(), 0u);
  EXPECT_FALSE(receiver_.busy());
  Run(400);
  EXPECT_EQ(arrived_, 1);
  EXPECT_EQ(receiver_.bytes_received(), offer.files.at(0).bytes);
}

TEST_F(SnapshotReceiverTest, WhatAnEarlierProcessHasReceivedIsKeptForAWhile) {
  ASSERT_TRUE(
      storage::SnapshotWriter::Begin(disk_, snapshots_.ReceivingFolder(), {{"a", 9}}, storage::SnapshotSource{2, 7})
          .ok());
  Wait(seconds(100));
  EXPECT_EQ(receiver_.source(), raft::NodeId{2});
  Wait(storage::kSnapshotResumesWithin);
  EXPECT_FALSE(receiver_.source().has_value());
  EXPECT_FALSE(Exists("receiving"));
}

TEST_F(SnapshotReceiverTest, AWriterContinuesOnlyTheSameSnapshotAndOnlyAfterSyncedBytes) {
  constexpr uint64_t kMiB = 1 << 20;
  const std::string folder = snapshots_.ReceivingFolder();
  const std::vector<storage::SnapshotFile> list = {{"a", 1}, {"b", 0}, {"c", 5 * kMiB}};
  const auto begin = [&](uint64_t number) {
    return *storage::SnapshotWriter::Begin(disk_, folder, list, storage::SnapshotSource{2, number});
  };
  auto writer = begin(7);
  ASSERT_TRUE(writer->Write("a").ok());
  ASSERT_TRUE(writer->Write(std::string(4 * kMiB, 'x')).ok());
  EXPECT_EQ(writer->written(), (storage::FileCrcs{{"a", storage::Crc32c("a")}}));
  writer = begin(7);
  EXPECT_EQ(writer->file(), 2u);
  ASSERT_EQ(writer->offset(), 2 * kMiB);
  ASSERT_TRUE(writer->Write(std::string(3 * kMiB, 'y')).ok());
  EXPECT_TRUE(writer->complete());
  EXPECT_TRUE(writer->written().empty()) << "it has not seen all bytes of a file";
  EXPECT_EQ(*storage::ListSnapshotFiles(disk_, folder), list);
  EXPECT_EQ(*storage::ReadSnapshotPiece(disk_, folder + "/c", 2 * kMiB - 1, 2), "xy");
  ASSERT_TRUE(begin(7)->Write("a").ok());
  EXPECT_EQ(begin(8)->file(), 0u);
}

}  // namespace
}  // namespace regent::server
