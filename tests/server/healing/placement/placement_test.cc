// The choice of the copies: each rule by an example, and stability in random clusters.
#include "server/healing/placement/placement.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <set>

#include "server/healing/placement/choose.h"
#include "server/transport/messages/capacity.h"
#include "tests/model/random.h"

namespace regent::server {
namespace {

using Reason = CopyChoice::Why;

constexpr uint64_t kMiB = 1 << 20;

MemberView SoundNode(uint64_t id, char zone) {
  MemberView node{.id = {id}, .started = true, .reports = true, .able = true, .ready = true, .may_be_spare = true};
  if (zone != '.') node.zone = zone;
  return node;
}

// One letter for the zone of each node; "." for none. The members have the IDs 1, 2, …, and the spares 101, 102, ….
PlacementView Nodes(std::string_view members, std::string_view spares, size_t copies_wanted) {
  PlacementView view{.voters = {.leader = {1}}, .copies_wanted = copies_wanted};
  for (const char zone : members) {
    view.voters.members.push_back(SoundNode(view.voters.members.size() + 1, zone));
    view.voters.members.back().votes = view.voters.members.size() <= 3;
  }
  for (const char zone : spares) view.spares.push_back(SoundNode(view.spares.size() + 101, zone));
  return view;
}

void Lose(MemberView& member, bool gone) {
  member.reports = member.able = member.ready = false;
  member.lost = true;
  member.gone = gone;
}

MATCHER_P2(Chooses, why, id, "") {
  const CopyChoice choice = ChooseCopy(arg);
  *result_listener << Describe(choice, [](raft::NodeId node) { return std::to_string(node.value); });
  return choice.why == why && choice.id.value == static_cast<uint64_t>(id);
}
auto ChangesNothing() { return Chooses(Reason::kUnchanged, 0); }

TEST(Placement, AMissingCopyGoesToTheZoneWithTheFewest) {
  PlacementView view = Nodes("abcabc", "abc", 6);
  EXPECT_THAT(view, ChangesNothing());
  Lose(view.voters.members[4], /*gone=*/false);
  EXPECT_THAT(view, ChangesNothing()) << "it may only reboot";
  Lose(view.voters.members[4], /*gone=*/true);
  EXPECT_THAT(view, Chooses(Reason::kMissing, 102));
}

TEST(Placement, ALostVoterWithoutAStandbyIsReplacedAtOnce) {
  PlacementView view = Nodes("...", ".", 3);
  Lose(view.voters.members[2], /*gone=*/false);
  EXPECT_THAT(view, Chooses(Reason::kMissing, 101));
}

TEST(Placement, ASpareWithTooLittleDiskSpaceIsNeverChosen) {
  PlacementView view = Nodes("aaa", "ba", 4);
  view.spares[0].has_room = false;
  EXPECT_THAT(view, Chooses(Reason::kMissing, 102));
  EXPECT_THAT(WhyNoCopies(view, ChooseCopy(view)), ::testing::ElementsAre("it has too little disk space", ""));
  view.spares[1].drained = true;
  EXPECT_THAT(view, ChangesNothing());
}

TEST(Placement, OfTwoEqualSparesTheOneUnderPressureIsNotChosen) {
  PlacementView view = Nodes("...", "..", 4);
  EXPECT_THAT(view, Chooses(Reason::kMissing, 101));
  view.spares[0].shortage = Shortage({.io_pressure = 12}, 0);
  EXPECT_THAT(view, Chooses(Reason::kMissing, 102));
  view.spares[1].busy = true;
  EXPECT_THAT(view, Chooses(Reason::kMissing, 101));
}

TEST(Placement, AStandbyGivesUpItsDataOnlyWhenEnoughOthersAreInSync) {
  PlacementView view = Nodes("abcaab", "", 5);
  EXPECT_THAT(view, Chooses(Reason::kSurplus, 5));
  view.voters.members[5].ready = false;
  EXPECT_THAT(view, ChangesNothing());
  view.voters.members[5].ready = view.voters.members[5].differs = true;
  EXPECT_THAT(view, ChangesNothing());
  view = Nodes("abca", "", 3);
  view.voters.members[3].may_be_spare = false;
  EXPECT_THAT(view, ChangesNothing());
}

TEST(Placement, OnlyLastingPressureMovesACopyAndOnlyToACalmSpare) {
  PlacementView view = Nodes("....", "....", 4);
  view.voters.members[3].busy = true;
  EXPECT_THAT(view, ChangesNothing());
  view.voters.members[3].strained = true;
  EXPECT_THAT(view, Chooses(Reason::kPressure, 101));
  for (const size_t i : {0, 1}) view.spares[i].strained = view.spares[i].relieved = true;
  EXPECT_THAT(view, Chooses(Reason::kPressure, 103));
  view.spares[2].strained = view.spares[2].relieved = true;
  EXPECT_THAT(view, ChangesNothing()) << "the load follows the copy";
}

TEST(Placement, VotersInOneZoneSpreadEvenWithoutStandbys) {
  EXPECT_THAT(Nodes("aaa", "ab", 3), Chooses(Reason::kZone, 102));
}

void Separate(PlacementView& view, uint64_t one, uint64_t other) { view.voters.broken_links.insert({{one}, {other}}); }

TEST(Placement, ASpareGetsACopyToTakeTheVoteOfOneEndOfABrokenLink) {
  PlacementView view = Nodes("...", "..", 3);
  Separate(view, 2, 3);
  EXPECT_THAT(view, Chooses(Reason::kLinks, 101));
  view.voters.members[2].drained = true;
  EXPECT_THAT(view, Chooses(Reason::kLinks, 101));
  for (MemberView& spare : view.spares) spare.has_room = false;
  EXPECT_THAT(view, ChangesNothing());
}

TEST(Placement, ABrokenLinkCostsNoCopyIfAStandbyWillHelpOrNothingIsAtRisk) {
  PlacementView view = Nodes("....", ".", 3);
  Separate(view, 2, 3);
  MemberView& standby = view.voters.members[3];
  standby.started = standby.able = standby.ready = false;
  standby.lost = true;
  EXPECT_THAT(view, ChangesNothing()) << "it still copies the data";
  standby.gone = true;
  EXPECT_THAT(view, Chooses(Reason::kLinks, 101));

  view = Nodes(".....", ".", 5);
  view.voters.voters_max = 5;
  for (MemberView& member : view.voters.members) member.votes = true;
  Separate(view, 2, 3);
  EXPECT_THAT(view, ChangesNothing()) << "five voters survive a failure with this link";
}

TEST(Placement, AtMostThreeSparesAreTriedForABrokenLink) {
  for (const std::string_view members : {"....", ".....", "......"}) {
    PlacementView view = Nodes(members, ".", 3);
    for (uint64_t id = 3; id <= members.size(); ++id) {
      for (uint64_t other = 2; other < id; ++other) Separate(view, other, id);
    }
    EXPECT_THAT(view, members.size() < 6 ? Chooses(Reason::kLinks, 101) : ChangesNothing()) << members.size();
  }
}

TEST(Placement, TheEndOfABrokenLinkKeepsItsCopyUntilTheLinkIsRepaired) {
  PlacementView view = Nodes("abac", "", 3);
  Separate(view, 2, 4);
  Separate(view, 3, 4);
  EXPECT_THAT(view, ChangesNothing()) << "as a spare, it would get the copy back because of its zone";
  view = Nodes("....", "", 3);
  Separate(view, 2, 4);
  EXPECT_THAT(view, ChangesNothing());
  view.voters.broken_links.clear();
  EXPECT_THAT(view, Chooses(Reason::kSurplus, 4));
}

// Carries out what the controllers want, as the cluster would. Returns the number of copies that are made.
// `find_links` returns the links that are broken between the present members.
int Settle(PlacementView& view, model::Random& random, const VotersMutants& mutants,
           const std::function<std::set<MemberLink>()>& find_links = nullptr) {
  std::vector<MemberView>& members = view.voters.members;
  for (int copies = 0, steps = 0; steps < 200; ++steps) {
    if (find_links) view.voters.broken_links = find_links();
    if (const Choice voters = Choose(view.voters); voters.why != Why::kUnchanged) {
      for (MemberView& member : members) member.votes = std::ranges::binary_search(voters.voters, member.id);
      continue;
    }
    const CopyChoice choice = ChooseCopy(view, mutants);
    if (choice.why == Reason::kUnchanged) return copies;
    const bool drops = choice.why == Reason::kSurplus;
    std::vector<MemberView>& from = drops ? members : view.spares;
    const auto node = std::ranges::find(from, choice.id, &MemberView::id);
    if (!drops) node->id = {1000 + random.Below(1'000'000'000)};
    (drops ? view.spares : members).push_back(*node);
    from.erase(node);
    std::ranges::sort(members, {}, &MemberView::id);
    copies += drops ? 0 : 1;
  }
  return 200;
}

// Returns whether each of many random clusters settles with the wanted copies, after few changes.
bool AllSettle(const VotersMutants& mutants) {
  for (uint64_t seed = 1; seed <= 3000; ++seed) {
    model::Random random(seed);
    const uint64_t zones = random.Between(1, 4);
    const auto letters = [&](uint64_t count) {
      std::string text;
      while (text.size() < count) text += random.OneIn(8) ? '.' : static_cast<char>('a' + random.Below(zones));
      return text;
    };
    const size_t voters = random.Pick<size_t>({3, 3, 5});
    PlacementView view = Nodes(letters(random.Between(3, 8)), letters(random.Below(8)), voters + random.Below(4));
    view.voters.voters_max = voters;
    for (std::vector<MemberView>* nodes : {&view.voters.members, &view.spares}) {
      for (MemberView& node : *nodes) {
        node.strained = random.OneIn(4);
        node.slow = nodes != &view.spares && random.OneIn(10);
        node.shortage = random.Below(3);
      }
    }
    const size_t nodes = view.voters.members.size() + view.spares.size();
    const int copies = Settle(view, random, mutants);
    if (copies > static_cast<int>(2 * view.copies_wanted) ||
        view.voters.members.size() != std::min(nodes, view.copies_wanted)) {
      if (!mutants.move_without_gain) ADD_FAILURE() << "seed " << seed << ": " << copies << " copies";
      return false;
    }
  }
  return true;
}

TEST(Placement, RandomClustersSettle) {
  EXPECT_TRUE(AllSettle({}));
  EXPECT_FALSE(AllSettle({.move_without_gain = true}));
}

// A node gets a new ID with each copy, so its shortage identifies its machine.
TEST(Placement, CopiesDoNotCircleBetweenMachinesWithBrokenLinks) {
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    model::Random random(seed);
    PlacementView view = Nodes("abc", "abca", 3 + random.Below(3));
    uint32_t machines = 0;
    for (std::vector<MemberView>* nodes : {&view.voters.members, &view.spares}) {
      for (MemberView& node : *nodes) node.shortage = machines++;
    }
    std::set<std::pair<uint64_t, uint64_t>> cuts = {{1, 2}};
    for (uint64_t more = random.Below(12); more > 0; --more) cuts.emplace(random.Between(1, 6), random.Between(1, 6));
    const auto find_links = [&] {
      std::set<MemberLink> links;
      for (const MemberView& one : view.voters.members) {
        for (const MemberView& other : view.voters.members) {
          if (one.id != other.id && cuts.contains({one.shortage, other.shortage}))
            links.insert(std::minmax(one.id, other.id));
        }
      }
      return links;
    };
    ASSERT_LE(Settle(view, random, {}, find_links), 8) << "seed " << seed;
    ASSERT_LE(view.voters.members.size(), view.copies_wanted + 3) << "seed " << seed;
  }
}

TEST(Capacity, RoomAndBusynessHaveAGapBetweenTheirLimits) {
  EXPECT_TRUE(HasRoom({.disk_bytes = 2128 * kMiB}, 1000 * kMiB));
  EXPECT_FALSE(HasRoom({.disk_bytes = 2127 * kMiB}, 1000 * kMiB));
  EXPECT_FALSE(IsBusy({.disk_bytes = 1600 * kMiB}, 1000 * kMiB, /*was_busy=*/true));
  EXPECT_TRUE(IsBusy({.disk_bytes = 1590 * kMiB}, 1000 * kMiB, /*was_busy=*/false));
  EXPECT_TRUE(IsBusy({.memory_bytes = 99 * kMiB}, 0, /*was_busy=*/false));
  EXPECT_FALSE(IsBusy({.cpu_pressure = 49}, 0, /*was_busy=*/false));
  EXPECT_TRUE(IsBusy({.cpu_pressure = 25}, 0, /*was_busy=*/true));
  EXPECT_FALSE(IsBusy({}, 1000 * kMiB, /*was_busy=*/true)) << "unknown";
  EXPECT_LT(Shortage({.disk_bytes = 5000 * kMiB}, 100 * kMiB), Shortage({.disk_bytes = 500 * kMiB}, 100 * kMiB));
  EXPECT_LT(Shortage({.disk_bytes = 1, .memory_bytes = 1}, 0), Shortage({.memory_pressure = 10}, 0));
}

}  // namespace
}  // namespace regent::server
