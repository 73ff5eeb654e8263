// Faults that random seeds of site_run.h have found, each reduced to its steps. A seed would not keep meeting its fault when the
// code changes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/admin/describe.h"
#include "server/admin/warnings.h"
#include "server/features/move/source_wire.h"
#include "tests/sim/client_call.h"
#include "tests/sim/found_faults.h"
#include "tests/sim/founding_run.h"

namespace regent::sim {
namespace {

using std::chrono::seconds;

TEST_F(FoundFaults, AScrubDoesNotRestartANodeWhoseRepairHasToWait) {
  Build(0);
  Installation& machine = *site_.followers()[0];
  int restarts = 0;
  const auto before = std::exchange(machine.on_exit, [&restarts](const server::Ending&) { ++restarts; });
  constexpr int kRepairs = 5;
  for (int i = 0; i < kRepairs; ++i) {
    machine.DamageStore(StoreDamage::kRotten);
    site_.RunFor(seconds(15));
    EXPECT_EQ(FindLastingFlaw(), "");
  }
  machine.on_exit = before;
  EXPECT_EQ(restarts, kRepairs);
}

// The member heard the others, but had not yet reached them at their new addresses. So its repair used the old ones again.
TEST_F(FoundFaults, ADamagedMemberLearnsTheNewAddressesBeforeItLeavesForItsRepair) {
  Build(0);
  Installation& damaged = *site_.followers()[0];
  int restarts = 0;
  const auto before = std::exchange(damaged.on_exit, [&restarts](const server::Ending&) { ++restarts; });
  damaged.DamageStore(StoreDamage::kRotten);
  while (restarts == 0) site_.RunFor(std::chrono::milliseconds(1));
  for (Installation* machine : site_.all()) machine->plug().address = site_.wires().NewAddress();
  EXPECT_EQ(FindLastingFlaw(), "");
  damaged.on_exit = before;
  EXPECT_EQ(restarts, 2);
}

TEST_F(FoundFaults, ADamagedLeaderLetsAnotherMemberSendTheSnapshot) {
  Build(0);
  site_.Discard(*site_.followers()[0]);
  site_.RunFor(seconds(15));
  site_.leader().DamageStore(StoreDamage::kRotten);
  site_.RunFor(seconds(15));
  AddThrough(*site_.followers()[1]);
  EXPECT_EQ(FindLastingFlaw(), "");
}

TEST_F(FoundFaults, TheStatusSaysThatNoSoundCopyIsLeft) {
  Build(0);
  Installation &leader = site_.leader(), &behind = *site_.followers()[0], &other = *site_.followers()[1];
  const auto advises_restore = ::testing::Contains(::testing::Field(&server::StatusWarning::code, "no_sound_member"));
  behind.SwitchOff();
  other.DamageStore(StoreDamage::kRotten);
  site_.RunFor(seconds(120));
  EXPECT_THAT(server::ClusterWarnings(site_.StatusOf(leader).value()), ::testing::Not(advises_restore));
  EXPECT_FALSE(site_.LacksSoundCopy());
  leader.DamageStore(StoreDamage::kRotten);
  behind.SwitchOn();
  site_.RunFor(seconds(60));
  EXPECT_TRUE(site_.LacksSoundCopy());
  for (Installation* machine : site_.InOrder())
    EXPECT_THAT(server::ClusterWarnings(site_.StatusOf(*machine).value()), advises_restore);
  behind.Disable();
  site_.RunFor(seconds(15));
  EXPECT_FALSE(site_.LacksSoundCopy()) << "a sound member that does not start is no excuse";
}

TEST_F(FoundFaults, ASpareOnAnImageWithAnEarlierIdStillReplacesAMember) {
  Build(1);
  Installation &spare = *site_.spares()[0], &voter = *site_.followers()[0];
  const uint64_t earlier = spare.id();
  const Images images = {{&spare, spare.disks().OnlySynced()}};
  for (const char* command : {"/set?standbys=1", "/set?standbys=0"}) {
    ASSERT_TRUE(site_.Command(site_.leader(), command).has_value());
    site_.RunFor(seconds(90));
  }
  ASSERT_TRUE(spare.is_spare() && spare.id() != earlier);
  RollBack(images);
  EXPECT_EQ(FindLastingFlaw(), "");
  site_.Discard(voter);
  site_.RunFor(seconds(30));
  EXPECT_EQ(FindLastingFlaw(), "");
  EXPECT_FALSE(spare.is_spare());
}

TEST_F(FoundFaults, ALateCopyDoesNotMakeItsSenderTheLeader) {
  Build(0);
  Installation &repaired = *site_.followers()[0], &source = *site_.followers()[1];
  site_.wires().Cut(site_.leader().plug(), repaired.plug());
  site_.RunFor(std::chrono::milliseconds(1500));  // after two seconds, the leader would hand over
  ASSERT_EQ(site_.StatusOf(repaired).value().leader, 0U);
  source.node()->OnNote({repaired.id()}, server::CopyRequest());
  site_.RunFor(std::chrono::milliseconds(300));
  EXPECT_NE(site_.StatusOf(repaired).value().leader, source.id());
}

TEST_F(FoundFaults, AMemberWithoutDataRaisesNoAlarmThatStays) {
  Build(0);
  ASSERT_TRUE(site_.Command(site_.leader(), "/set?standbys=1").has_value());
  const std::string token = site_.IssueToken(site_.leader());
  const Site::Machines voters = site_.InOrder();
  for (Installation* voter : voters) voter->disks().Fill(Disks::Which::kData, 0);
  Installation& added = site_.Add();
  site_.Join(added, token);
  site_.RunFor(seconds(120));
  ASSERT_TRUE(added.node() != nullptr && !added.node()->ready());
  for (Installation* voter : voters) voter->disks().Free(Disks::Which::kData);
  EXPECT_EQ(FindLastingFlaw(), "");
}

TEST_F(FoundFaults, APromotedSpareForwardsUntilItHasTheDataAlsoAfterARestart) {
  Build(1);
  Installation& promoted = *site_.spares()[0];
  promoted.plug().accepts_no_connections = true;
  ASSERT_TRUE(site_.Command(promoted, "/set?standbys=1").has_value());
  for (int left = 600; left > 0 && promoted.node() == nullptr; --left) site_.RunFor(std::chrono::milliseconds(100));
  for (int restarts = 0; restarts < 3; ++restarts, promoted.Kill()) {
    site_.RunFor(seconds(5));
    ASSERT_TRUE(promoted.node() != nullptr && !promoted.node()->ready());
    const auto read = ClientCall::Start(promoted.process(), {"/etcdserverpb.KV/Range", "\x0a\x01k"});
    site_.RunFor(seconds(1));
    EXPECT_EQ(read->status(), absl::OkStatus()) << restarts;
  }
}

TEST_F(FoundFaults, AReturningMemberAsksForTheNewLeaderAtNewAddresses) {
  Build(1);
  Installation &away = *site_.followers()[0], &successor = *site_.spares()[0];
  const Site::Machines moved = {&site_.leader(), site_.followers()[1]};
  away.SwitchOff();
  site_.RunFor(seconds(30));
  for (Installation* machine : moved) {
    machine->plug().address = site_.wires().NewAddress();
    site_.RunFor(seconds(20));
  }
  for (int i = 0; i < 30 && site_.StatusOf(successor).value().leader != successor.id(); ++i) RestartLeader();
  ASSERT_EQ(site_.StatusOf(successor).value().leader, successor.id());
  away.SwitchOn();
  EXPECT_EQ(FindLastingFlaw(), "");
}

TEST_F(FoundFaults, ASpareFindsMembersThatHaveAllMovedInItsAbsence) {
  Build(1);
  Installation& spare = *site_.spares()[0];
  const Site::Machines machines = site_.InOrder();
  spare.SwitchOff();
  for (Installation* machine : machines) machine->plug().address = site_.wires().NewAddress();
  site_.RunFor(seconds(60));
  spare.SwitchOn();
  EXPECT_EQ(FindLastingFlaw(), "");
}

TEST_F(FoundFaults, ASpareThatHasMissedItsPromotionFindsMovedMembers) {
  Build(1);
  Installation& spare = *site_.spares()[0];
  const Site::Machines machines = site_.InOrder();
  Installation& leader = site_.leader();
  spare.SwitchOff();
  ASSERT_TRUE(site_.Command(leader, "/set?standbys=1").has_value());
  site_.RunFor(seconds(3));
  ASSERT_EQ(site_.StatusOf(leader).value().members.size(), 4U);
  for (Installation* machine : machines) machine->plug().address = site_.wires().NewAddress();
  site_.RunFor(seconds(25));
  spare.SwitchOn();
  EXPECT_EQ(FindLastingFlaw(), "");
}

TEST_F(FoundFaults, TwoMembersThatHaveMovedMeetThroughAThirdOne) {
  Build(0);
  const Site::Machines machines = site_.InOrder();
  Installation &away = *machines[1], &moved = *machines[2];
  away.flags()["local-announcements"] = "false";
  away.SwitchOff();
  moved.plug().address = site_.wires().NewAddress();
  site_.RunFor(seconds(20));
  for (int i = 0; i < 30 && site_.StatusOf(moved).value().leader != moved.id(); ++i) RestartLeader();
  ASSERT_EQ(site_.StatusOf(moved).value().leader, moved.id());
  away.plug().address = site_.wires().NewAddress();
  away.SwitchOn();
  EXPECT_EQ(FindLastingFlaw(), "");
}

TEST_F(FoundFaults, ASpareDoesNotStopTheClusterLongAfterAllMembersWentBack) {
  Build(3);
  const Images images = TakeImagesOfMembers();
  for (int i = 0; i < 4; ++i) RestartLeader();
  for (const char* command : {"/set?standbys=1", "/set?standbys=0"}) {
    ASSERT_TRUE(site_.Command(*images[0].first, command).has_value());
    site_.RunFor(seconds(40));
  }
  RollBack(images);
  site_.RunFor(seconds(30));
  ASSERT_EQ(site_.StatusOf(*images[0].first).value().failure_tolerance, 1);
  site_.Discard(*images[1].first);
  site_.RunFor(seconds(120));
  const server::ClusterStatus status = site_.StatusOf(*images[0].first).value();
  EXPECT_TRUE(status.quorum && status.leader != 0 && status.failure_tolerance == 1);
}

TEST_F(FoundFaults, OldImagesThatKnowNoPresentNodeAreReported) {
  Build(0);
  const Images images = TakeImagesOfMembers();
  for (const auto& [machine, image] : images) {
    AddThrough(*site_.InOrder().back());
    site_.RunFor(seconds(10));
    site_.Discard(*machine);
    site_.RunFor(seconds(40));
  }
  Installation& present = *site_.InOrder().back();
  ASSERT_EQ(FindLastingFlaw(), "");
  Return(images);
  site_.RunFor(seconds(40));
  EXPECT_THAT(site_.StatusOf(present).value().other_histories,
              ::testing::Contains(::testing::Field(&server::OtherHistory::kind, server::OtherHistory::Kind::kOlder)));
  EXPECT_THAT(site_.StatusOf(*images[0].first).value().other_histories,
              ::testing::Contains(::testing::Field(&server::OtherHistory::kind, server::OtherHistory::Kind::kLater)));
}

TEST_F(FoundFaults, ReplacedVotersReturnFromOldImages) {
  Return(ReplaceAllVoters());
  EXPECT_EQ(FindLastingFlaw(), "");
  EXPECT_EQ(site_.FindContradiction(), "");
}

// It hears of the later voters from the former spare, as an old image would.
TEST_F(FoundFaults, AMemberThatCannotReachTheLeaderKeepsItsData) {
  Build(1);
  Installation &cut = *site_.followers()[0], &other = *site_.followers()[1], &leader = site_.leader();
  const uint64_t id = cut.id();
  const auto cut_from = [&](const Installation& machine) {
    site_.wires().Cut(cut.plug(), machine.plug());
    site_.wires().Cut(machine.plug(), cut.plug());
  };
  // With healing on, the leader stays only if no other voter reaches the member either.
  cut_from(leader);
  cut_from(other);
  site_.RunFor(seconds(30));
  ASSERT_EQ(site_.StatusOf(leader).value().changes.size(), 2U);
  ASSERT_TRUE(site_.Command(leader, "/set?healing=off").has_value());  // of which the member does not learn
  site_.wires().Heal();
  cut_from(leader);
  site_.RunFor(seconds(60));
  ASSERT_EQ(site_.StatusOf(leader).value().leader, leader.id());
  EXPECT_EQ(cut.id(), id);
  site_.wires().Heal();
  ASSERT_TRUE(site_.Command(leader, "/set?healing=on").has_value());
  EXPECT_EQ(FindLastingFlaw(), "");
}

TEST_F(FoundFaults, AMemberThatReachesOnlyItsSuccessorKeepsItsData) {
  Build(1);
  Installation& cut = *site_.followers()[0];
  const uint64_t id = cut.id();
  for (const Installation* other : {site_.followers()[1], &site_.leader()}) {
    site_.wires().Cut(cut.plug(), other->plug());
    site_.wires().Cut(other->plug(), cut.plug());
  }
  site_.RunFor(seconds(90));
  EXPECT_EQ(cut.id(), id);
}

// Heartbeats and history summaries are small, so the member has a leader now and then, but never learns of the later voters.
TEST_F(FoundFaults, AMemberThatLosesLargeMessagesHasNoOtherHistory) {
  Build(1);
  Installation &cut = site_.leader(), &sound = *site_.followers()[0];
  const uint64_t id = cut.id();
  for (const Installation* other : site_.all()) site_.wires().LoseLargeMessages(cut.plug(), other->plug());
  for (int second = 0; second < 240; ++second) {
    if (second == 180) cut.SwitchOff();
    if (second == 181) cut.SwitchOn();
    site_.RunFor(seconds(1));
    ASSERT_EQ(site_.StatusOf(sound).value().other_histories.size(), 0U) << second;
  }
  EXPECT_EQ(cut.id(), id);
  site_.wires().Heal();
  EXPECT_EQ(FindLastingFlaw(), "");
}

TEST_F(FoundFaults, RemovedVotersStayOutWithTheirOldImages) {
  const Images images = ReplaceAllVoters();
  for (const auto& [machine, image] : images)
    ASSERT_TRUE(site_.Command(*site_.InOrder().back(), "/remove?yes&node=" + machine->name()).has_value());
  Return(images);
  ExpectToStayOut(images);
}

// Both histories begin the same term at the same index.
TEST_F(FoundFaults, OldImagesThatHaveRunApartStayOutAfterARestart) {
  site_.clients().SetPaused(true);
  site_.ExpectHistories();
  const Images images = ReplaceAllVoters();
  const Site::Machines later = site_.InOrder();
  for (Installation* machine : later) machine->SwitchOff();
  Return(images);
  site_.RunFor(seconds(6));
  ASSERT_TRUE(site_.Command(*images[0].first, "/set?healing=on").has_value());
  site_.RunFor(seconds(3));
  for (const auto& [machine, image] : images) machine->SwitchOff();
  for (Installation* machine : later) machine->SwitchOn();
  site_.RunFor(seconds(10));
  for (const auto& [machine, image] : images) machine->SwitchOn();
  ExpectToStayOut(images);
}

TEST_F(FoundFaults, ASoleVoterThatWasLeftBehindDoesNotElectItself) {
  Installation& voter = site_.Init();
  ASSERT_TRUE(site_.Command(voter, "/set?voters=1").has_value());
  Installation &survivor = site_.Add(), &absent = site_.Add();
  for (Installation* standby : {&survivor, &absent}) site_.Join(*standby, site_.IssueToken(voter));
  site_.RunFor(seconds(30));
  site_.clients().SetPaused(true);
  site_.RunFor(seconds(5));
  voter.SwitchOff();
  absent.SwitchOff();
  site_.RunFor(seconds(6));
  ASSERT_TRUE(site_.Command(survivor, "/recover?yes").has_value());
  site_.RunFor(seconds(5));
  ASSERT_TRUE(site_.Command(survivor, "/token/revoke").has_value());
  voter.SwitchOn();
  site_.RunFor(seconds(10));
  EXPECT_EQ(site_.StatusOf(voter).value().leader, 0U);
}

// The member's log hangs, so it falls behind, and is offered a snapshot just as its process ends.
TEST_F(FoundFaults, AMemberThatHasMissedAnOfferOfASnapshotSoonServes) {
  Build(0);
  Installation& follower = *site_.followers()[0];
  const auto put = server::WriteOnSource(api::PutRequest{.key = "early", .value = std::string(3000, 'v')});
  for (int round = 0; round < 3; ++round) {
    follower.process()->loop(Process::MemberLoop::kLog).Stall(seconds(60));
    while (follower.node() != nullptr) {
      ClientCall::Start(site_.leader().process(), {put.path, put.message});
      site_.RunFor(std::chrono::milliseconds(250));
    }
    while (follower.node() == nullptr) site_.RunFor(std::chrono::milliseconds(1));
    const std::shared_ptr<ClientCall> call = ClientCall::Start(follower.process(), {put.path, put.message});
    site_.RunFor(std::chrono::milliseconds(10'000 + 37 * round));
    EXPECT_EQ(call->status(), absl::OkStatus()) << round;
  }
}

TEST_F(FoundFaults, ARecoveredNodeThatGoesBackToTheFormerVotersIsReported) {
  Build(0);
  const Images images = TakeImagesOfMembers();
  Installation& survivor = *images[0].first;
  images[1].first->SwitchOff();
  images[2].first->SwitchOff();
  site_.RunFor(seconds(6));
  ASSERT_TRUE(site_.Command(survivor, "/recover?yes").has_value());
  site_.RunFor(seconds(5));
  Installation &first = site_.Add(), &second = site_.Add();
  for (Installation* added : {&first, &second}) site_.Join(*added, site_.IssueToken(survivor));
  site_.RunFor(seconds(30));
  ASSERT_EQ(site_.StatusOf(first).value().failure_tolerance, 1);
  RollBack(images);
  site_.RunFor(seconds(40));
  EXPECT_THAT(site_.StatusOf(first).value().other_histories,
              ::testing::Contains(::testing::Field(&server::OtherHistory::kind, server::OtherHistory::Kind::kOlder)));
}

TEST_F(FoundFaults, AMemberThatCannotReturnKeepsItsKey) {
  Build(0);
  const Site::Machines machines = site_.InOrder();
  Installation &issuer = *machines[0], &survivor = *machines[1], &left_behind = *machines[2];
  const std::string key = left_behind.process()->storage()->host->key().Read();
  issuer.SwitchOff();
  left_behind.SwitchOff();
  site_.RunFor(seconds(6));
  ASSERT_TRUE(site_.Command(survivor, "/recover?yes").has_value());
  site_.RunFor(seconds(5));
  ASSERT_TRUE(site_.Command(survivor, "/token/revoke").has_value());
  issuer.SwitchOn();
  left_behind.SwitchOn();
  site_.RunFor(seconds(30));
  EXPECT_EQ(left_behind.process()->storage()->host->key().Read(), key);
}

// The leader is the only voter that reaches both others, but it reaches no standby. So the votes must move under another leader.
class LeaderWithoutTriangle : public FoundFaults {
 protected:
  void SetUp() override {
    Build(2);
    ASSERT_TRUE(site_.Command(site_.leader(), "/set?standbys=2").has_value());
    site_.RunFor(seconds(60));
    ASSERT_EQ(FindLastingFlaw(), "");
    ASSERT_EQ(site_.standbys().size(), 2U);
    first_ = &site_.leader();
    const auto [one, other] = std::ranges::minmax(site_.followers(), {}, &Installation::name);
    site_.wires().Cut(one->plug(), other->plug());
    for (Installation* standby : site_.standbys()) site_.wires().Cut(first_->plug(), standby->plug());
    ASSERT_EQ(AwaitSuccessor(), one);
  }

  Installation* FindLeader() {
    for (Installation* machine : site_.InOrder()) {
      if (site_.StatusOf(*machine).value().leader == machine->id()) return machine;
    }
    return nullptr;
  }
  Installation* AwaitSuccessor() {
    for (const MonotonicTime end = site_.now() + seconds(30); site_.now() < end; site_.RunFor(kTurn)) {
      if (Installation* const leader = FindLeader(); leader != nullptr && leader != first_) return leader;
    }
    return nullptr;
  }
  void ExpectHighAvailability() {
    Installation* const leader = FindLeader();
    ASSERT_NE(leader, nullptr);
    EXPECT_EQ(site_.StatusOf(*leader).value().failure_tolerance, 1);
  }

  static constexpr std::chrono::milliseconds kTurn{250};
  Installation* first_ = nullptr;
};

TEST_F(LeaderWithoutTriangle, DoesNotGetTheLeadershipBackByAnOffer) {
  for (const MonotonicTime end = site_.now() + seconds(90); site_.now() < end; site_.RunFor(kTurn))
    ASSERT_NE(FindLeader(), first_);
  ExpectHighAvailability();
}

TEST_F(LeaderWithoutTriangle, HandsOverAgainIfTheLeadershipReturns) {
  for (int returns = 0; returns < 2; ++returns) {
    site_.RunFor(seconds(1));
    FindLeader()->node()->MoveLeader(first_->id(), [](const absl::StatusOr<std::monostate>&) {});
    site_.RunFor(seconds(1));
    ASSERT_EQ(FindLeader(), first_);
    ASSERT_NE(AwaitSuccessor(), nullptr);
  }
  site_.RunFor(seconds(100));
  ExpectHighAvailability();
}

TEST(ClusterFromAFile, IsCreatedOnceIfTheFirstMachineLosesPowerAndItsDiskIsLate) {
  FoundingResult result;
  for (uint64_t calls = 1; calls <= kCallsOfFounding; ++calls) {
    result = RunFoundingWithLateDisk(calls);
    EXPECT_EQ(result.broken, "") << calls;
  }
  EXPECT_EQ(result.counters.late_founders_that_ran, 1u);
}

}  // namespace
}  // namespace regent::sim
