#include "server/healing/witness/partner_watch.h"

#include <gtest/gtest.h>

namespace regent::server {
namespace {

using enum PartnerWatch::Partner;

MonotonicTime AtMs(int64_t ms) { return MonotonicTime() + std::chrono::milliseconds(ms); }

int64_t LostAtMs(const PartnerWatch& watch, int64_t put_ms = 100) {
  int64_t ms = 0;
  while (!watch.IsLost(std::chrono::milliseconds(put_ms), AtMs(ms))) ms += 100;
  return ms;
}

TEST(PartnerWatchTest, TheLeaderRacesFirstAndNobodySoonAfterAStart) {
  PartnerWatch watch(std::chrono::milliseconds(100), std::chrono::seconds(1), AtMs(0));
  watch.Tick(kDisconnected, std::nullopt, AtMs(0));
  EXPECT_EQ(LostAtMs(watch), 10'000);
  watch.Tick(kConnected, std::nullopt, AtMs(1000));
  watch.OnContact(/*leads=*/false, AtMs(1000));
  EXPECT_EQ(LostAtMs(watch), 2400);
  EXPECT_EQ(LostAtMs(watch, /*put_ms=*/600), 3400);
  watch.OnContact(/*leads=*/true, AtMs(1000));
  EXPECT_EQ(LostAtMs(watch), 2000);
  watch.Tick(kDisconnected, std::nullopt, AtMs(1100));
  EXPECT_EQ(LostAtMs(watch), 1200);
  watch.OnContact(/*leads=*/false, AtMs(1000));
  EXPECT_EQ(LostAtMs(watch), 1600);
}

// The transport closes a connection that has been silent for two seconds.
TEST(PartnerWatchTest, AConnectionThatClosesLateLeavesTheLeaderItsHeadStart) {
  PartnerWatch watch(std::chrono::milliseconds(100), std::chrono::seconds(1), AtMs(0));
  watch.OnContact(/*leads=*/false, AtMs(1000));
  watch.Tick(kDisconnected, std::nullopt, AtMs(3000));
  EXPECT_EQ(LostAtMs(watch, /*put_ms=*/800), 3800);
}

TEST(PartnerWatchTest, APartnerThatAnswersMustAlsoMakeProgress) {
  PartnerWatch watch(std::chrono::milliseconds(100), std::chrono::seconds(1), AtMs(0));
  watch.Tick(kConnected, raft::Index{5}, AtMs(0));
  watch.Tick(kConnected, raft::Index{6}, AtMs(500));
  watch.Tick(kConnected, raft::Index{6}, AtMs(900));
  watch.OnContact(/*leads=*/true, AtMs(1400));
  EXPECT_EQ(LostAtMs(watch), 1500);
}

TEST(PartnerWatchTest, AFollowerDoesNotWaitAgainForALeaderThatCommitsNothingAndHasSteppedDown) {
  PartnerWatch watch(std::chrono::milliseconds(100), std::chrono::seconds(1), AtMs(0));
  watch.Tick(kConnected, raft::Index{5}, AtMs(0));
  watch.OnContact(/*leads=*/false, AtMs(1000));
  EXPECT_EQ(LostAtMs(watch), 1400);
  watch.OnContact(/*leads=*/false, AtMs(1500));
  EXPECT_EQ(LostAtMs(watch), 1800);
}

}  // namespace
}  // namespace regent::server
