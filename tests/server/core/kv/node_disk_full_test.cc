// RK-59: a node whose disk is full, under virtual time. The disk is in memory, and the test changes its capacity.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "server/core/replica/step_times.h"
#include "storage/disk/reserve_file.h"
#include "tests/server/virtual_node.h"

namespace regent::server {
namespace {

using namespace std::chrono_literals;

constexpr uint64_t kRoomBytes = 1 << 20;

class NodeOnSmallDisk {
 public:
  // kUnwatched is the planted bug: the log gives up the reserve file, and the node does not learn of it.
  enum class Reserve { kWatched, kUnwatched };

  explicit NodeOnSmallDisk(Reserve watch) {
    disk_.set_capacity(kRoomBytes);
    EXPECT_TRUE(disk_.CreateFolder("/wal").ok());
    EXPECT_TRUE(reserve_.Hold().ok());
    storage::LogOptions log{.segment_bytes = 4 << 20, .prefill_bytes = 1 << 16};
    log.make_room = [this] { return reserve_.GiveUp(); };
    node_ = std::make_unique<VirtualNode>(
        disk_, VirtualNode::Setup{.log = std::move(log), .reserve = watch == Reserve::kWatched ? &reserve_ : nullptr});
  }

  // The test itself returns DeadlineExceeded if there is no answer within two seconds.
  absl::Status Write(api::WriteRequest request) {
    node_->node().Propose(std::move(request), MonotonicTime::max(),
                          [&answer = *answers_.emplace_back(std::make_unique<std::optional<absl::Status>>())](
                              const absl::StatusOr<api::WriteResult>& result) { answer = result.status(); });
    node_->RunFor(2s);
    return answers_.back()->value_or(absl::DeadlineExceededError("no answer"));
  }
  absl::Status Put(int number) {
    return Write(api::PutRequest{.key = "k" + std::to_string(number), .value = std::string(20'000, 'x')});
  }
  // Puts until one fails, and returns its error.
  absl::Status FillUp() {
    for (int number = 0; number < 200; ++number) {
      if (absl::Status status = Put(number); !status.ok()) return status;
    }
    return absl::OkStatus();
  }
  absl::Status Disarm() {
    return Write(api::AlarmRequest{.action = api::AlarmAction::kDeactivate,
                                   .member_id = VirtualNode::kMemberId,
                                   .alarm = api::AlarmType::kNoSpace});
  }
  bool alarm() const { return !node_->state_machine().Alarms().empty(); }
  bool reserve_held() const { return reserve_.held(); }
  void set_capacity(uint64_t bytes) {
    disk_.set_capacity(bytes);
    node_->RunFor(5s);
  }
  void RunFor(Duration time) { node_->RunFor(time); }
  // The time for a write that the status shows, and by which the cluster judges the disk.
  Duration ReportedStep() {
    Duration step = Duration::max();
    node_->node().control().ReadStatus([&step](const ClusterStatus& status) { step = status.members.at(0).step; });
    node_->RunFor(1s);
    return step;
  }

 private:
  testing::MemoryDisk disk_;
  storage::ReserveFile reserve_{disk_, "/wal/reserve", {.bytes = 512 << 10, .for_start_bytes = 64 << 10}};
  std::vector<std::unique_ptr<std::optional<absl::Status>>> answers_;
  std::unique_ptr<VirtualNode> node_;
};

TEST(NodeDiskFull, AFailedSyncOfTheReturningReserveStopsTheNode) {
  // The reserve's calls: it checks the part for a start, then creates, allocates and syncs the rest, and syncs its name.
  for (uint64_t call = 1; call <= 5; ++call) {
    testing::MemoryDisk disk, disk_of_reserve;
    storage::ReserveFile reserve(disk_of_reserve, "/reserve", {.bytes = 512 << 10, .for_start_bytes = 64 << 10});
    ASSERT_TRUE(reserve.Hold().ok());
    VirtualNode::Setup setup{.reserve = &reserve};
    int stops = 0;
    setup.options.on_fatal = [&stops](const std::string&) { ++stops; };
    VirtualNode node(disk, std::move(setup));
    ASSERT_TRUE(reserve.GiveUp());
    disk_of_reserve.FailCalls(disk_of_reserve.calls() + call, 1, testing::DiskFault::kNoSpace);
    node.RunFor(5s);
    const bool is_sync = call >= 4;
    EXPECT_EQ(disk_of_reserve.faults_injected(), 1u);
    EXPECT_EQ(stops, is_sync ? 1 : 0) << call;
    EXPECT_EQ(reserve.held(), !is_sync) << call;
  }
}

TEST(NodeDiskFull, RK59_TheReserveRaisesTheAlarmAndServesDeletesAndCompaction) {
  NodeOnSmallDisk node(NodeOnSmallDisk::Reserve::kWatched);
  EXPECT_EQ(node.FillUp(), api::ErrNoSpace());
  EXPECT_TRUE(node.alarm());
  EXPECT_FALSE(node.reserve_held());
  for (int number = 0; number < 20; ++number) {
    EXPECT_TRUE(node.Write(api::DeleteRangeRequest{.key = "k" + std::to_string(number)}).ok());
  }
  EXPECT_TRUE(node.Write(api::CompactionRequest{.revision = {5}}).ok());

  node.set_capacity(64 << 20);
  EXPECT_TRUE(node.reserve_held()) << "there is space again";
  EXPECT_EQ(node.Put(1), api::ErrNoSpace()) << "the operator disarms the alarm, as with the quota";
  EXPECT_TRUE(node.Disarm().ok());
  EXPECT_TRUE(node.Put(1).ok());
}

TEST(NodeDiskFull, RK59_WhatWaitsForSpaceGetsInWhenThereIsSomeAndMoreIsRefused) {
  NodeOnSmallDisk node(NodeOnSmallDisk::Reserve::kUnwatched);
  EXPECT_EQ(node.FillUp().message(), "no answer") << "the put waits for space";
  EXPECT_EQ(node.Put(201), api::ErrNoSpace()) << "another one does not wait as well";
  node.set_capacity(64 << 20);
  EXPECT_TRUE(node.Put(202).ok());
}

TEST(NodeDiskFull, ADiskThatWasFullIsNotTakenForASlowDisk) {
  NodeOnSmallDisk node(NodeOnSmallDisk::Reserve::kUnwatched);
  for (const uint64_t capacity : {kRoomBytes + (128 << 10), 64 * kRoomBytes}) {
    ASSERT_EQ(node.FillUp().message(), "no answer");
    node.RunFor(60s);
    node.set_capacity(capacity);
  }
  for (int number = 0; number < 5; ++number) EXPECT_TRUE(node.Put(number).ok());
  EXPECT_LT(node.ReportedStep(), StepTimes::kSlowStep);
}

TEST(NodeDiskFull, RK59_ThePlantedBugIsFound) {
  NodeOnSmallDisk node(NodeOnSmallDisk::Reserve::kUnwatched);
  EXPECT_NE(node.FillUp(), api::ErrNoSpace());
  EXPECT_FALSE(node.alarm());
  EXPECT_FALSE(node.Write(api::DeleteRangeRequest{.key = "k1"}).ok()) << "ordinary puts have taken the reserve";
}

}  // namespace
}  // namespace regent::server
