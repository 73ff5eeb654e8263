// A node whose store runs short of disk space, under virtual time.
#include "server/core/replica/defragmenter.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "api/contract/errors.h"
#include "tests/server/virtual_node.h"

namespace regent::server {
namespace {

class EngineWithSpace final : public storage::MemoryEngine, public storage::EngineSpace {
 public:
  EngineWithSpace() : MemoryEngine(std::make_shared<storage::MemoryDisk>()) {}
  EngineSpace* space() override { return this; }
  Use Measure() const override { return {.spare_bytes = spare_bytes}; }
  void Start() override {}
  void Stop() override {}
  void Maintain() override {}
  absl::Status Defragment() override {
    if (++defragmentations == 1) return absl::ResourceExhaustedError("other files took the space");
    spare_bytes = 100 << 20;
    return absl::OkStatus();
  }

  int64_t spare_bytes = 100 << 20;
  int defragmentations = 0;
};

TEST(StoreSpace, PutsAreRefusedBeforeTheDiskIsFullAndACompactionReturnsTheSpace) {
  testing::MemoryDisk disk;
  const auto engine = std::make_shared<EngineWithSpace>();
  VirtualNode node(disk, {.engine = engine});
  const api::PutRequest put{.key = "key", .value = std::string(1 << 20, 'x')};
  const api::AlarmRequest disarm{
      .action = api::AlarmAction::kDeactivate, .member_id = VirtualNode::kMemberId, .alarm = api::AlarmType::kNoSpace};
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(node.Write(put).ok());
  engine->spare_bytes = -1;
  node.RunFor(std::chrono::seconds(2));
  const raft::Index applied = node.state_machine().applied();
  EXPECT_EQ(node.Write(put), api::ErrNoSpace());
  EXPECT_EQ(node.state_machine().applied(), applied) << "a refused put takes no space in the log";
  EXPECT_TRUE(node.Write(disarm).ok());
  EXPECT_EQ(node.Write(put), api::ErrNoSpace()) << "disarming frees no space";
  EXPECT_EQ(engine->defragmentations, 0);

  EXPECT_TRUE(node.Write(api::CompactionRequest{.revision = {11}}).ok());
  node.RunFor(std::chrono::minutes(1));
  EXPECT_EQ(engine->defragmentations, 1);
  node.RunFor(std::chrono::minutes(30));
  EXPECT_EQ(engine->defragmentations, 2) << "only the failed one is repeated";
  EXPECT_TRUE(node.Write(disarm).ok());
  EXPECT_TRUE(node.Write(put).ok());
}

TEST(StoreSpace, WithAmpleSpaceOnlyAStoreOfMostlyGarbageIsDefragmented) {
  constexpr int64_t kGigabyte = 1 << 30;
  const auto is_worth = [](uint64_t files, int64_t freed) {
    return IsWorthDefragmenting({.disk = {.file_bytes = files * kGigabyte, .spare_bytes = kGigabyte},
                                 .logical_bytes = kGigabyte,
                                 .freed_bytes = freed * kGigabyte});
  };
  EXPECT_TRUE(is_worth(6, 5));
  EXPECT_FALSE(is_worth(3, 2));
  EXPECT_FALSE(is_worth(2, 100)) << "the store has freed the space by itself";
  EXPECT_FALSE(is_worth(6, 0)) << "the last attempt did not help";
}

}  // namespace
}  // namespace regent::server
