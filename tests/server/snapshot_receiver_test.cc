// What a received snapshot leaves on the disk.
#include "server/replica/snapshot_receiver.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "tests/server/snapshot_offers.h"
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

TEST_F(SnapshotReceiverTest, TheTimeThatAPieceTakesCountsTowardsTheRate) {
  constexpr uint64_t kRate = 640;  // a piece in 100 ms
  SnapshotReceiver paced(
      {3},
      {.raft_loop = *loop_, .background = *pool_, .transport = offers_, .metrics = metrics_, .snapshots = &snapshots_},
      {.bytes_per_second = kRate}, {}, {.wanted = [](raft::Index) { return true; }, .arrived = [](auto) {}});
  receiving_ = &paced;
  paced.OnOffer({1}, offers_.Offer(1, offers_.Make(1, 200)));
  for (int turn = 0; turn < 50; ++turn) {  // five seconds, in which a piece waits for up to 100 ms
    scheduler_.RunFor(milliseconds(100));
    offers_.Deliver();
  }
  EXPECT_GE(paced.bytes_received(), 4 * kRate);
  const uint64_t before = paced.bytes_received();
  Run(200);
  EXPECT_LE(paced.bytes_received() - before, 2 * kRate + 64) << "too fast on a fast network";
}

TEST_F(SnapshotReceiverTest, AnIncompleteSnapshotTakesNoSpaceWhenItsSenderIsGone) {
  receiving_ = &receiver_;
  receiver_.OnOffer({1}, offers_.Offer(1, offers_.Make(1, 10)));
  Run(2);
  ASSERT_TRUE(Exists("receiving"));
  connected_ = false;
  for (int second = 0; second < 32; ++second) {
    scheduler_.RunFor(seconds(1));
    receiver_.Tick();
  }
  Run(1);
  EXPECT_FALSE(Exists("receiving"));
}

}  // namespace
}  // namespace regent::server
