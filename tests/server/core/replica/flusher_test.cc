// When the store is flushed, which allows the log to be released.
#include "server/core/replica/flusher.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "tests/server/virtual_node.h"
#include "tests/support/log_lines.h"

namespace regent::server {
namespace {

using std::chrono::seconds;

class EngineOnFullDisk final : public storage::MemoryEngine {
 public:
  EngineOnFullDisk() : MemoryEngine(std::make_shared<storage::MemoryDisk>()) {}
  absl::Status Flush() override { return is_full ? absl::ResourceExhaustedError("no space") : MemoryEngine::Flush(); }

  bool is_full = false;
};

class FlusherTest : public ::testing::Test {
 protected:
  void Start(uint64_t entries_max) {
    VirtualNode::Setup setup;
    setup.options.flush.entries_max = entries_max;
    setup.engine = engine_;
    node_ = std::make_unique<VirtualNode>(disk_, std::move(setup));
  }
  void Put(int count) {
    for (int i = 0; i < count; ++i) {
      node_->node().Propose(api::PutRequest{.key = "key", .value = "value"}, MonotonicTime::max(),
                            [](const absl::StatusOr<api::WriteResult>& result) { EXPECT_TRUE(result.ok()); });
    }
    node_->RunFor(std::chrono::milliseconds(100));
  }
  bool AllFlushed() const { return *node_->state_machine().PersistedApplied() == node_->state_machine().applied(); }

  regent::testing::MemoryDisk disk_;
  const std::shared_ptr<EngineOnFullDisk> engine_ = std::make_shared<EngineOnFullDisk>();
  std::unique_ptr<VirtualNode> node_;
};

TEST_F(FlusherTest, WithoutALimitOnEntriesAMinutePasses) {
  Start(0);
  Put(500);
  node_->RunFor(seconds(50));
  EXPECT_FALSE(AllFlushed());
  node_->RunFor(seconds(20));
  EXPECT_TRUE(AllFlushed());
}

TEST_F(FlusherTest, MoreEntriesThanTheLimitAreFlushedAtTheNextLook) {
  Start(100);
  Put(50);
  node_->RunFor(seconds(11));
  EXPECT_FALSE(AllFlushed());
  Put(60);
  node_->RunFor(seconds(6));
  EXPECT_TRUE(AllFlushed());
  Put(50);
  node_->RunFor(seconds(11));
  EXPECT_FALSE(AllFlushed()) << "the count starts again after a flush";
}

TEST_F(FlusherTest, AFullDiskIsLoggedOnceForEachTimeThatItFillsUp) {
  Start(0);
  const regent::testing::LogLines lines;
  for (const int times : {1, 2}) {
    engine_->is_full = true;
    Put(1);
    node_->RunFor(seconds(300));
    EXPECT_FALSE(AllFlushed());
    EXPECT_EQ(std::ranges::count_if(lines.texts, [](const auto& text) { return absl::StrContains(text, "no space"); }),
              times);
    engine_->is_full = false;
    node_->RunFor(seconds(6));
    EXPECT_TRUE(AllFlushed());
  }
}

}  // namespace
}  // namespace regent::server
