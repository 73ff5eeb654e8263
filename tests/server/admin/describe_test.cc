// What the texts say about clusters in every state.
#include "server/admin/describe.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/admin/removal.h"
#include "server/admin/warnings.h"
#include "tests/server/admin/clusters.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(DescribeTest, ARenewedCertificateMayNeedARestart) {
  EXPECT_THAT(
      CertificateWarnings({{.file = "/run/credentials/regent.service/node.crt", .seconds_left = 1}}).at(0).advice,
      HasSubstr("Restart the server if it reads a copy, as with systemd's LoadCredential"));
}

TEST(DescribeTest, AdvisesWhatMakesTheClusterHighlyAvailable) {
  EXPECT_EQ(AdviceText(OneNode()), "add two more machines");
  EXPECT_EQ(AdviceText(TwoNodes()), "add a third machine, or a witness: regent witness start");
  EXPECT_EQ(AdviceText(ThreeNodes()), "");
  EXPECT_EQ(AdviceText(OneLost()), "start n2 again, or add another machine");
  EXPECT_EQ(AdviceText(HealingOff()), "let the cluster choose its voters: regent set healing=on");
  ClusterStatus status = HealingOff();
  status.healing = true;
  status.next_blocked_by.clear();
  EXPECT_EQ(AdviceText(status), "wait a moment: n4 replaces n2 (lost)");
  status = OneLost();
  status.members[1].lost = false;  // not yet
  status.members.push_back(Standby(4));
  EXPECT_EQ(AdviceText(status), "wait a moment: a standby replaces n2 if it does not return");
  status.members[3].drained = true;
  EXPECT_EQ(AdviceText(status), "start n2 again, or add another machine");
  status.members[3].drained = false;
  status.members[3].state = MemberState::kSettling;
  EXPECT_EQ(AdviceText(status), "start n2 again, or wait until n4 is ready to replace it");
  status = ThreeNodes();
  status.failure_tolerance = 0;
  status.members[1].state = MemberState::kDiskFull;
  EXPECT_EQ(AdviceText(status), "free disk space on n2");
  status.voters_max = 1;
  EXPECT_EQ(AdviceText(status), "allow more voters: regent set voters=3");
}

TEST(DescribeTest, APairIsAdvisedToRepairWhatHasFailed) {
  ClusterStatus status = TwoNodes();
  status.witness.emplace();
  status.members[1].state = MemberState::kUnreachable;
  status.spares.push_back(Standby(3));
  status.spares[0].has_room = false;
  EXPECT_EQ(AdviceText(status), "start n2 again, or repair the link to it");
  status.quorum = false;
  status.members[1].role = MemberRole::kVoter;
  status.members[1].problem = "the log is corrupted";
  status.witness->problems[status.member_id] = "connection refused";
  EXPECT_THAT(AdviceText(status), HasSubstr("repair the link to the witness's bucket"));
  status.witness->is_passed_over = true;
  EXPECT_THAT(AdviceText(status), HasSubstr("the data of n2 is damaged"));
}

TEST(DescribeTest, SaysHowFarACopyHasCome) {
  ClusterStatus status = OneLost();
  MemberStatus& member = status.members[1];
  EXPECT_EQ(CopyNote(status, member), "");
  member.copy = CopyProgress{status.members[0].id, member.id, 12 << 20, 48 << 20, 2 << 20, true};
  EXPECT_EQ(CopyNote(status, member),
            "copies the store of n1: 12.0 MiB of 48.0 MiB (25%) at 2.0 MiB/s, about 18s left");
  EXPECT_EQ(StateText(member), "being repaired");
  EXPECT_EQ(AdviceText(status), "wait for the repair of n2");
  EXPECT_EQ(ProgressText({.bytes = 999, .total_bytes = 1000}), "999 bytes of 1000 bytes (99%), waiting for data");
  EXPECT_EQ(ProgressText({.bytes = 2048, .total_bytes = 2048}), "checking all 2.0 KiB");
  EXPECT_THAT(ProgressText({.total_bytes = UINT64_MAX, .bytes_per_second = 1}), HasSubstr("about 24855d left"));
}

TEST(DescribeTest, AdvisesWhichNodesRestoreTheQuorum) {
  ClusterStatus status = NoQuorum();
  EXPECT_EQ(AdviceText(status), "start n2 or n3 again; that restores the quorum without data loss");
  status.members[0].state = MemberState::kUnreachable;
  EXPECT_THAT(AdviceText(status), HasSubstr("start any 2 of n1, n2 and n3 again"));
  status.members = {Voter(1), Voter(2, "", MemberState::kUnreachable)};
  EXPECT_THAT(AdviceText(status), HasSubstr("start n2 again"));
  status.members = {Voter(1), Voter(2), Voter(3)};
  EXPECT_THAT(AdviceText(status), HasSubstr("wait for the election"));
}

TEST(DescribeTest, NamesTheZonesThatMayAndMayNotFail) {
  ClusterStatus status = ThreeNodes();
  EXPECT_EQ(ToleranceText(status), "any 1 of 3 voters, or zone a, b or c");
  status.zones = {{"a", false}, {"b", true}};
  EXPECT_EQ(ToleranceText(status), "any 1 of 3 voters, or zone b, but not zone a");
  status.zones = {{"", true}};
  EXPECT_EQ(ToleranceText(status), "any 1 of 3 voters");
}

TEST(DescribeTest, FindsAMemberByNameOrId) {
  ClusterStatus status = ThreeNodes();
  for (const char* text : {"n2", "1002", "0x1002"}) {
    const auto found = FindMember(status, text);
    ASSERT_TRUE(found.ok()) << text;
    EXPECT_EQ((*found)->id, 0x1002u);
  }
  EXPECT_EQ(FindMember(status, "n9").status().message(),
            "there is no member \"n9\". The members are n1 (1001), n2 (1002) and n3 (1003).");
  status.members[2].name = "n2";
  EXPECT_EQ(FindMember(status, "n2").status().message(),
            "several members match \"n2\"; use an ID. The members are n1 (1001), n2 (1002) and n2 (1003).");
}

TEST(DescribeTest, FormatsNumbersForPeople) {
  EXPECT_EQ(DurationText(std::chrono::seconds(119)), "119s");
  EXPECT_EQ(DurationText(std::chrono::minutes(3)), "3m");
  EXPECT_EQ(DurationText(std::chrono::hours(47)), "47h");
  EXPECT_EQ(DurationText(std::chrono::hours(24 * 5)), "5d");
  EXPECT_EQ(CountText(0), "0");
  EXPECT_EQ(CountText(999), "999");
  EXPECT_EQ(CountText(1'000), "1,000");
  EXPECT_EQ(CountText(1'234'567), "1,234,567");
  EXPECT_EQ(StepText(std::chrono::microseconds(1240)), "1.2 ms");
  EXPECT_EQ(StepText(std::chrono::milliseconds(140)), "140 ms");
  EXPECT_EQ(StepText(std::chrono::microseconds(0)), "");
}

TEST(RemovalTest, WarnsBeforeTheClusterLosesItsSafety) {
  EXPECT_THAT(LossByRemoval(ThreeNodes(), 0x1003), HasSubstr("a single machine would acknowledge writes"));
  EXPECT_THAT(LossByRemoval(ThreeNodes(), 0x1003), HasSubstr("ten minutes, two machines still vote"));
  EXPECT_THAT(LossByRemoval(Replaced(), 0x1004), IsEmpty()) << "n5 takes over";
  EXPECT_THAT(LossByRemoval(Replaced(), 0x1002), IsEmpty()) << "an unreachable standby";
  EXPECT_THAT(LossByRemoval(TwoNodes(), 0x1002), IsEmpty()) << "a single machine acknowledges writes already";
  ClusterStatus status = Replaced();
  status.healing = false;  // so that no standby takes over
  EXPECT_THAT(LossByRemoval(status, 0x1004), HasSubstr("would not be highly available"));
  status = FifteenMembers();
  EXPECT_THAT(LossByRemoval(status, 0x1001), IsEmpty());
}

TEST(RemovalTest, RefusesWhatWouldCostTheQuorum) {
  EXPECT_THAT(WhyNotRemovable(OneNode(), 0x1001), HasSubstr("only member"));
  EXPECT_THAT(WhyNotRemovable(TwoNodes(), 0x1001), HasSubstr("only voter and cannot be removed. Add a third machine"));
  ClusterStatus unhealed = TwoNodes();
  unhealed.healing = false;
  EXPECT_THAT(WhyNotRemovable(unhealed, 0x1001), HasSubstr("regent set healing=on"));
  EXPECT_THAT(WhyNotRemovable(TwoNodes(), 0x1002), IsEmpty());
  EXPECT_THAT(WhyNotRemovable(ThreeNodes(), 0x1001), IsEmpty());
  EXPECT_THAT(WhyNotRemovable(OneLost(), 0x1002), IsEmpty()) << "the lost one may go";
  EXPECT_THAT(WhyNotRemovable(OneLost(), 0x1003), HasSubstr("because n2 does not work. Repair or remove it first."));
}

TEST(RemovalTest, CountsOnNoBrokenLink) {
  ClusterStatus three = ThreeNodes();
  three.missing_link = {0x1003, 0x1002};
  EXPECT_THAT(WhyNotRemovable(three, 0x1001), HasSubstr("no quorum. Repair the network between n2 and n3 first."));
  EXPECT_THAT(WhyNotRemovable(three, 0x1002), IsEmpty());
  ClusterStatus five = Replaced();
  five.broken_links = {{0x1003, 0x1005}};
  EXPECT_THAT(LossByRemoval(five, 0x1004), HasSubstr("may not be highly available, because n3 and n5 do not reach"));
  EXPECT_THAT(LossByRemoval(five, 0x1005), IsEmpty());
  EXPECT_THAT(LossByRemoval(five, 0x1002), IsEmpty()) << "it does not vote";
}

TEST(DescribeTest, AMemberWithoutAQuorumNamesItsBrokenLinkFirst) {
  ClusterStatus status = OneLost();
  status.quorum = false;
  status.is_held_back = true;
  status.broken_links = {{0x1001, 0x1002}};
  EXPECT_EQ(AdviceText(status).find("repair the network between n1 and n2"), 0U);
}

TEST(DescribeTest, SaysWhyBackupsHaveEnded) {
  ClusterStatus status = OneLost();
  EXPECT_EQ(WhyBackupsEnded(status), "") << "no node has ever made backups";
  status.expects_backups = true;
  EXPECT_EQ(WhyBackupsEnded(status), "no voter or standby has --backup-dir any more");
  status.members[1].has_backup_dir = true;
  status.spares.push_back(
      {.name = "n9", .role = MemberRole::kSpare, .state = MemberState::kReady, .has_backup_dir = true});
  EXPECT_EQ(WhyBackupsEnded(status), "n2 has --backup-dir, but does not run; n9 has --backup-dir, but is a spare");
  status.quorum = false;
  EXPECT_EQ(WhyBackupsEnded(status), "") << "this member may be the one that is cut off";
  status.quorum = true;
  status.members[2].has_backup_dir = true;
  EXPECT_EQ(WhyBackupsEnded(status), "");
}

TEST(AvailabilityTest, AnAlarmEndsIt) {
  ClusterStatus status{.quorum = true, .failure_tolerance = 1};
  EXPECT_TRUE(IsHighlyAvailable(status));
  status.alarms = {{1, api::AlarmType::kNoSpace}};
  EXPECT_FALSE(IsHighlyAvailable(status));
  EXPECT_EQ(AdviceText(status), "the alarm NOSPACE stops writes");
}

TEST(AvailabilityTest, FullDisksAreNamedAsTheCauseOfALostQuorum) {
  const ClusterStatus status{
      .members = {{.id = 1, .name = "n1", .role = MemberRole::kVoter, .state = MemberState::kDiskFull}}};
  EXPECT_EQ(AdviceText(status), "free disk space on n1");
}

}  // namespace
}  // namespace regent::server
