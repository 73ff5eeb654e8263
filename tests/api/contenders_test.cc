#include "api/service/contenders.h"

#include <gtest/gtest.h>

#include <optional>

namespace regent::api {
namespace {

class ContendersTest : public ::testing::Test {
 protected:
  Contenders::Ticket Enter(int64_t created) {
    const Contenders::Ticket ticket = contenders_.Add("key", [this] { ++aborted_; }).value_or(0);
    contenders_.OnPut("key", {created});
    return ticket;
  }

  Contenders contenders_;
  int aborted_ = 0;
};

TEST_F(ContendersTest, TheLastCallThatGivesUpRemovesTheVersionThatThisMemberHasPut) {
  Enter(5);
  Enter(5);
  EXPECT_EQ(contenders_.Leave("key"), std::nullopt);
  EXPECT_EQ(contenders_.Leave("key"), (Contenders::Claim{.created = {5}, .version = 2}));
}

TEST_F(ContendersTest, AKeyThatOneCallHasWonStays) {
  Enter(5);
  Enter(5);
  contenders_.OnWon("key", {5});
  EXPECT_EQ(contenders_.Leave("key"), std::nullopt);
  EXPECT_EQ(contenders_.Leave("key"), std::nullopt);
}

TEST_F(ContendersTest, AKeyThatWasPutAnewIsCountedAnew) {
  Enter(5);
  Enter(9);
  contenders_.OnWon("key", {5});
  EXPECT_EQ(contenders_.Leave("key"), std::nullopt);
  EXPECT_EQ(contenders_.Leave("key"), (Contenders::Claim{.created = {9}, .version = 1}));
}

TEST_F(ContendersTest, ACallWhosePutHasFailedRemovesNothing) {
  ASSERT_TRUE(contenders_.Add("key", [] {}).has_value());
  EXPECT_EQ(contenders_.Leave("key"), std::nullopt);
}

TEST_F(ContendersTest, AStopAbortsTheCallsAndWaitsForTheirRemovals) {
  const Contenders::Ticket ticket = Enter(5);
  bool is_done = false;
  contenders_.Stop([&is_done] { is_done = true; });
  EXPECT_EQ(aborted_, 1);
  EXPECT_FALSE(contenders_.Add("other", [] {}).has_value());
  EXPECT_TRUE(contenders_.Leave("key").has_value());
  EXPECT_FALSE(is_done);
  contenders_.Remove(ticket);
  EXPECT_TRUE(is_done);
}

}  // namespace
}  // namespace regent::api
