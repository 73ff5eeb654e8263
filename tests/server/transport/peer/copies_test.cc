#include "server/transport/peer/copies.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace regent::testing {
namespace {

using server::Copies;
using server::Hello;
using server::RefusalReason;
using ::testing::HasSubstr;

constexpr server::MonotonicTime kStart{std::chrono::hours(1)};

TEST(CopiesTest, ASecondProcessIsRefusedWhileTheFirstIsHeardFrom) {
  Copies copies;
  const Hello original{.from = {1}, .last_index = {100}, .process = 11},
      copy{.from = {1}, .last_index = {100}, .process = 12};
  EXPECT_FALSE(copies.Judge(original, kStart).has_value());
  copies.OnReport({1}, {100}, kStart + std::chrono::seconds(20));
  const auto refusal = copies.Judge(copy, kStart + std::chrono::seconds(21));
  ASSERT_TRUE(refusal.has_value());
  EXPECT_EQ(refusal->reason, RefusalReason::kCopy);
  EXPECT_THAT(refusal->text, HasSubstr("regent join"));
  EXPECT_FALSE(copies.Judge(original, kStart + std::chrono::seconds(21)).has_value()) << "it may connect again";
}

TEST(CopiesTest, ARestartedMemberIsAccepted) {
  Copies copies;
  EXPECT_FALSE(copies.Judge({.from = {1}, .last_index = {5}, .process = 11}, kStart).has_value());
  copies.OnReport({1}, {50}, kStart);
  copies.OnGone({1});
  EXPECT_FALSE(copies.Judge({.from = {1}, .last_index = {50}, .process = 12}, kStart).has_value());
  const auto later = kStart + Copies::kSilent;
  EXPECT_FALSE(copies.Judge({.from = {1}, .last_index = {50}, .process = 13}, later).has_value())
      << "after a power loss";
}

TEST(CopiesTest, AnOlderCopyOfTheDataIsRefused) {
  Copies copies;
  EXPECT_FALSE(copies.Judge({.from = {1}, .last_index = {5}, .process = 11}, kStart).has_value());
  copies.OnReport({1}, {50}, kStart);
  copies.OnGone({1});
  const auto refusal = copies.Judge({.from = {1}, .last_index = {49}, .process = 12}, kStart + std::chrono::hours(1));
  ASSERT_TRUE(refusal.has_value());
  EXPECT_EQ(refusal->reason, RefusalReason::kOlderCopy);
  EXPECT_THAT(refusal->text, HasSubstr("ends at index 49"));
}

TEST(CopiesTest, MembersOfEarlierVersionsAreAccepted) {
  Copies copies;
  EXPECT_FALSE(copies.Judge({.from = {1}}, kStart).has_value());
  EXPECT_FALSE(copies.Judge({.from = {1}}, kStart).has_value());
}

}  // namespace
}  // namespace regent::testing
