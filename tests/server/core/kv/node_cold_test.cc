// Small reads whose rows are not in memory, under virtual time.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "api/contract/errors.h"
#include "tests/server/virtual_node.h"
#include "tests/storage/cold_engine.h"

namespace regent::server {
namespace {

TEST(ColdNode, OnlyAReadThatNeedsTheDiskLeavesTheCallersThread) {
  const auto engine = std::make_shared<storage::ColdEngine>();
  testing::MemoryDisk disk;
  VirtualNode node(disk, {.engine = engine});
  ASSERT_TRUE(node.Write(api::PutRequest{.key = "k", .value = "v"}).ok());
  for (const bool is_cached : {true, false}) {
    engine->hits_left = is_cached ? 100 : 0;
    engine->waiting_moves = 0;
    int64_t found = 0;
    node.node().Range({.key = "k"}, MonotonicTime::max(), [&](const auto& result) { found += result.value().count; });
    node.node().ReadTxn({.success = {api::RangeRequest{.key = "k"}}}, MonotonicTime::max(), [&](const auto& result) {
      found += std::get<api::RangeResult>(result.value().responses.at(0)).count;
    });
    EXPECT_EQ(engine->waiting_moves, 0);
    EXPECT_EQ(found, is_cached ? 2 : 0);
    node.RunFor(std::chrono::seconds(1));
    EXPECT_EQ(found, 2);
  }
}

TEST(ColdNode, TheReadsThatWaitForTheDiskTakeLimitedMemory) {
  testing::MemoryDisk disk;
  VirtualNode node(disk, {.engine = std::make_shared<storage::ColdEngine>()});
  for (int round = 0; round < 2; ++round) {
    int served = 0, refused = 0;
    for (int i = 0; i < 20; ++i) {
      node.node().Range({.key = std::string(1 << 20, 'k')}, MonotonicTime::max(), [&](const auto& result) {
        served += result.ok() ? 1 : 0;
        refused += result.status() == api::ErrTooManyRequests() ? 1 : 0;
      });
    }
    node.RunFor(std::chrono::seconds(1));
    EXPECT_EQ(served, 16);
    EXPECT_EQ(refused, 4);
  }
}

}  // namespace
}  // namespace regent::server
