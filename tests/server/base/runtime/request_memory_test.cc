#include "server/base/runtime/request_memory.h"

#include <gtest/gtest.h>

#include <deque>

namespace regent::server {
namespace {

class RequestMemoryTest : public ::testing::Test {
 protected:
  using Claim = RequestMemory::Claim;
  static constexpr size_t kLarge = 1 << 20, kWindow = RequestMemory::kSmallBytes;
  static constexpr auto kAlone = RequestMemory::Siblings::kNone;

  Claim& Upload(size_t bytes = kLarge) {
    Claim& claim = claims_.emplace_back(memory_);
    EXPECT_TRUE(claim.OnReceived(kWindow, bytes, kAlone));
    claim.Ask([this] { ++admissions_; });
    return claim;
  }

  RequestMemory memory_{2 * kLarge};
  int admissions_ = 0;
  std::deque<Claim> claims_;
};

TEST_F(RequestMemoryTest, LargeRequestsAreAdmittedInOrderWhenEarlierOnesAreFreed) {
  Claim &first = Upload(), &second = Upload(), &third = Upload(), &gone = Upload(), &last = Upload();
  EXPECT_TRUE(first.OnComplete(kLarge) && second.is_admitted());
  EXPECT_FALSE(third.may_receive());
  EXPECT_EQ(memory_.use().waiting_requests, 3U);
  gone = {};
  first = {};
  EXPECT_TRUE(third.is_admitted() && !last.is_admitted());
  second = {};
  EXPECT_EQ(admissions_, 4);
  claims_.clear();
  EXPECT_EQ(memory_.use().bytes, 0U);
}

TEST_F(RequestMemoryTest, ARequestAboveTheBudgetRunsAlone) {
  EXPECT_TRUE(Upload(3 * kLarge).is_admitted());
  EXPECT_FALSE(Upload().is_admitted());
}

TEST_F(RequestMemoryTest, AShortRequestOvertakesWhenSlowUploadsFillBothBudgets) {
  for (int i = 0; i < 6; ++i) Upload();
  auto pass_a_second = [this, received = kWindow]() mutable {
    received += 2 * kWindow;
    for (size_t i = 0; i < 6; ++i) {
      EXPECT_TRUE(!claims_[i].is_admitted() || claims_[i].OnReceived(received, kLarge, kAlone));
      EXPECT_FALSE(claims_[i].Review(kAlone));
    }
  };
  for (int i = 0; i < 4; ++i) pass_a_second();
  ASSERT_EQ(admissions_, 4);
  const Claim& brief = Upload(100'000);
  pass_a_second();
  EXPECT_TRUE(brief.is_admitted());
  EXPECT_EQ(admissions_, 5);
}

TEST_F(RequestMemoryTest, AnAnnouncementReservesNothing) {
  Claim claim(memory_);
  EXPECT_TRUE(claim.OnReceived(5, kLarge, kAlone));
  EXPECT_FALSE(claim.must_ask());
  EXPECT_EQ(memory_.use().bytes, 0U);
}

TEST_F(RequestMemoryTest, LargeRequestsAreRefusedBeforeSmallOnesAndTinyOnesNever) {
  while (claims_.emplace_back(memory_).OnReceived(kWindow, kLarge, RequestMemory::Siblings::kSome)) {
  }
  const size_t of_one_connection = claims_.size();
  while (claims_.emplace_back(memory_).OnReceived(kWindow, kLarge, kAlone)) {
  }
  const size_t large = claims_.size();
  while (claims_.emplace_back(memory_).OnComplete(kWindow)) {
  }
  EXPECT_EQ(std::tuple(of_one_connection, large, claims_.size()), std::tuple(129U, 161U, 193U));
  EXPECT_TRUE(Claim(memory_).OnComplete(RequestMemory::kTinyBytes));
}

TEST_F(RequestMemoryTest, ASlowUploadGivesItsPlaceToTheNewestAndGoesOn) {
  Claim& slow = Upload(2 * kLarge);
  const Claim &older = Upload(2 * kLarge), &newest = Upload(2 * kLarge);
  for (size_t second = 1; second < 20; ++second) {
    EXPECT_TRUE(slow.OnReceived(second * (70 << 10), 2 * kLarge, kAlone));
    EXPECT_FALSE(slow.Review(kAlone));
  }
  EXPECT_TRUE(slow.is_admitted() && newest.is_admitted() && !older.is_admitted());
}

TEST_F(RequestMemoryTest, ASilentUploadIsCancelledOnlyIfOthersWait) {
  Claim& silent = Upload(2 * kLarge);
  for (int second = 0; second < 20; ++second) EXPECT_FALSE(silent.Review(kAlone));
  Claim& waiting = Upload();
  for (int second = 0; second < 20; ++second) EXPECT_FALSE(waiting.Review(kAlone));
  EXPECT_TRUE(silent.Review(kAlone));
}

}  // namespace
}  // namespace regent::server
