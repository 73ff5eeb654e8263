// The command format of the cluster is a part of the state, and a program that is too old for it stops with a reason.
#include <filesystem>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/engine/keys.h"
#include "storage/engine/rocks_engine.h"
#include "tests/storage/store_fixture.h"

namespace regent::storage {
namespace {

using ::testing::HasSubstr;

const StateMachineOptions kReadsThree{.command_format_max = 3};

api::FormatRaiseRequest RaiseTo(uint8_t format) {
  return {.format = format, .version = std::to_string(format) + ".0.0"};
}

TEST(StoreFormat, RisesNeverFallsAndSurvivesARestart) {
  Store store(kReadsThree);
  EXPECT_EQ(store.machine().command_format().number, 1);
  ASSERT_TRUE(store.Apply(RaiseTo(3)).ok());
  ASSERT_TRUE(store.Apply(RaiseTo(2)).ok());
  EXPECT_EQ(store.machine().command_format().number, 3);
  ASSERT_TRUE(store.machine().Flush().ok());
  store.Crash();
  EXPECT_EQ(store.machine().command_format().number, 3);
  EXPECT_EQ(store.machine().command_format().version, "3.0.0");
}

TEST(StoreFormat, ADeposedLeaderDoesNotRaiseIt) {
  Store store(kReadsThree);
  EXPECT_FALSE(store.Apply(RaiseTo(2), /*leader_term=*/9).ok());
  EXPECT_EQ(store.machine().command_format().number, 1);
}

TEST(StoreFormat, AnOlderProgramNamesTheVersionThatItsDataNeeds) {
  const auto disk = std::make_shared<MemoryDisk>();
  const auto engine = std::make_shared<MemoryEngine>(disk);
  const raft::Entry raise = Store::EntryOf(1, RaiseTo(2));
  (*StateMachine::Open(engine, kReadsThree))->Apply({&raise, 1}, [](std::string_view) { return false; });
  const auto older = StateMachine::Open(engine, {.command_format_max = 1});
  EXPECT_EQ(older.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(older.status().message()), HasSubstr("the data needs Regent 2.0.0 or a later version"));
}

TEST(StoreFormat, AnOlderProgramStopsAtANewerCommandInItsLog) {
  Store store(StateMachineOptions{.command_format_max = 1});
  EXPECT_DEATH((void)store.Apply(RaiseTo(2)), "entry 1 needs command format 2, but this program reads formats up to 1");
}

TEST(StoreFormat, TheRowThatACrashOfAnEarlierReleaseLeftIsRead) {
  const auto format = ParseFormatRow("\006that can finish an interrupted entry, after format 5 of 5.0.0").value();
  EXPECT_EQ(format.number, 5);
  EXPECT_EQ(format.version, "5.0.0");
}

}  // namespace
}  // namespace regent::storage
