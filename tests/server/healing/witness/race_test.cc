// Searches all schedules of two racers, with lost answers, puts that land late, and restarts.
#include "server/healing/witness/race.h"

#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <set>

namespace regent::server {
namespace {

struct RaceWorld {
  std::array<Race, 2> races;
  std::array<uint32_t, 2> bids{}, late{};     // one bit for each number
  std::array<bool, 2> has_won{}, has_lost{};  // has_lost: since its last win
  // NOLINTNEXTLINE(modernize-use-nullptr): it finds the 0 in the generated comparisons
  auto operator<=>(const RaceWorld&) const = default;
};

class RaceSearch {
 public:
  static constexpr uint64_t kBidsMax = 6;

  explicit RaceSearch(RaceMutants mutants) : mutants_(mutants) { Add({.races = {Race(mutants), Race(mutants)}}); }

  bool FindsTwoWinners() {
    for (; !open_.empty(); open_.pop_front()) {
      const RaceWorld world = open_.front();
      if (world.has_won[0] && world.has_won[1]) return true;
      for (const size_t racer : {0, 1}) Expand(world, racer);
    }
    return false;
  }

  const std::set<RaceWorld>& seen() const { return seen_; }

 private:
  void Add(const RaceWorld& world) {
    if (seen_.insert(world).second) open_.push_back(world);
  }

  void Tell(RaceWorld world, size_t racer, Race::Answer answer) {
    const Race::Outcome outcome = world.races[racer].On(answer);
    world.has_won[racer] |= outcome == Race::Outcome::kWon;
    world.has_lost[racer] =
        outcome == Race::Outcome::kLost || (world.has_lost[racer] && outcome != Race::Outcome::kWon);
    if (outcome != Race::Outcome::kOpen) world.races[racer] = Race(mutants_);
    Add(world);
  }

  void Expand(RaceWorld world, size_t racer) {
    for (uint32_t bit = 1; bit <= world.late[racer]; bit <<= 1) {
      RaceWorld landed = world;
      landed.bids[racer] |= bit & world.late[racer];
      landed.late[racer] &= ~bit;
      Add(landed);
    }
    const Race::Request request = world.races[racer].next();
    if (request.bid > kBidsMax) return;
    const uint32_t bit = 1U << request.bid;
    RaceWorld failed = world;
    if (request.kind == Race::Request::Kind::kPutOwn) {
      failed.late[racer] |= bit & ~world.bids[racer];
      world.bids[racer] |= bit;
      world.late[racer] &= ~bit;
    }
    Tell(failed, racer, Race::Answer::kFailed);
    const bool exists = (world.bids[request.kind == Race::Request::Kind::kGetOthers ? 1 - racer : racer] & bit) != 0;
    Tell(world, racer, exists ? Race::Answer::kDone : Race::Answer::kAbsent);
  }

  const RaceMutants mutants_;
  std::set<RaceWorld> seen_;
  std::deque<RaceWorld> open_;
};

TEST(RaceTest, NoScheduleHasTwoWinnersOrAWinnerThatLoses) {
  RaceSearch search({});
  EXPECT_FALSE(search.FindsTwoWinners());
  size_t wins = 0;
  for (const RaceWorld& world : search.seen()) {
    wins += world.has_won[0] && world.has_lost[1] ? 1 : 0;
    ASSERT_FALSE(world.has_won[0] && world.has_lost[0]);
  }
  EXPECT_GT(wins, 0U);
}

TEST(RaceTest, TheSearchFindsEachPlantedBug) {
  for (const auto bug : {&RaceMutants::timeout_wins, &RaceMutants::lead_of_one_wins, &RaceMutants::put_is_not_awaited,
                         &RaceMutants::failed_get_is_absent}) {
    RaceMutants mutants;
    mutants.*bug = true;
    EXPECT_TRUE(RaceSearch(mutants).FindsTwoWinners());
  }
}

TEST(RaceTest, ALoneRacerWinsWithFiveRequestsAndNoPause) {
  Race race;
  for (int request = 1; request <= 5; ++request) {
    EXPECT_FALSE(race.next().pauses);
    const bool puts = race.next().kind == Race::Request::Kind::kPutOwn;
    EXPECT_EQ(race.On(puts ? Race::Answer::kDone : Race::Answer::kAbsent),
              request < 5 ? Race::Outcome::kOpen : Race::Outcome::kWon);
  }
}

}  // namespace
}  // namespace regent::server
