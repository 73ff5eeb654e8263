// How fast a copy goes beside clients that write.
#include "server/core/replica/copy_pace.h"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>

#include "server/base/runtime/random.h"

namespace regent::server {
namespace {

class CopyPaceTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kPiece = 1 << 20;
  static constexpr Duration kBetweenCommits = std::chrono::milliseconds(3);

  CopyPaceTest() {
    for (int commit = 0; commit < 5000; ++commit) pace_.OnCommit(Usual(), now_ += kBetweenCommits);
  }

  Duration Usual() { return std::chrono::microseconds(500 + random_.Next() % 1000); }
  double Rate(bool leads = true) {  // in MiB a second
    return 1 / std::chrono::duration<double>(pace_.OnPiece(kPiece, leads, now_)).count();
  }
  // `harm`: the share of the commits that a rate makes slow. Returns that share over the whole time.
  double Copy(const std::function<double(double rate)>& harm) {
    constexpr int kCommits = 10'000;
    int slow = 0;
    for (int commit = 0; commit < kCommits; ++commit) {
      const bool is_slow = static_cast<double>(random_.Next() % 10'000) < harm(Rate()) * 10'000;
      slow += is_slow ? 1 : 0;
      pace_.OnCommit(is_slow ? 10 * Usual() : Usual(), now_ += kBetweenCommits);
    }
    return static_cast<double>(slow) / kCommits;
  }

  Random random_{1};
  MonotonicTime now_;
  CopyPace pace_{{}};
};

TEST_F(CopyPaceTest, ACopyThatHarmsNobodyGoesAtTheHighestRate) {
  Copy([](double) { return 0; });
  EXPECT_NEAR(Rate(), 1024, 1);
}

TEST_F(CopyPaceTest, TheRateSettlesWhereOneCommitInAHundredIsSlow) {
  EXPECT_LT(Copy([](double rate) { return rate > 200 ? 0.2 : 0; }), 0.012);
  EXPECT_GT(Rate(), 100);
}

TEST_F(CopyPaceTest, ACopyGoesOnWhateverTheClientsSuffer) {
  Copy([](double) { return 1; });
  EXPECT_NEAR(Rate(), 32, 0.1);
  now_ += std::chrono::seconds(6);
  EXPECT_NEAR(Rate(), 1024, 1) << "although the clients have gone";
}

TEST_F(CopyPaceTest, AMemberThatTimesNoCommitsIsCautious) { EXPECT_NEAR(Rate(false), 64, 0.1); }

}  // namespace
}  // namespace regent::server
