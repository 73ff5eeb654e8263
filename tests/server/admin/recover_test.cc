// regent recover: when it is refused, and what it says first.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/admin/status_page.h"
#include "tests/server/admin/endpoints_fixture.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST_F(ControlEndpointsTest, RecoverIsRefusedWhileTheQuorumCanReturnByItself) {
  EXPECT_THAT(Post("/recover?yes"), StartsWith("1 The cluster has its quorum"));
  control_.status = NoQuorum();
  control_.status.members[1].state = MemberState::kCatchingUp;
  EXPECT_THAT(Post("/recover?yes"), StartsWith("1 Most voters respond, so no recovery is needed"));
  EXPECT_EQ(recoveries_, 0);
}

TEST_F(ControlEndpointsTest, RecoverNamesTheMostUpToDateLogAndAsksFirst) {
  control_.status = NoQuorum();
  control_.status.members[0].log = {.term = {5}, .index = {100}};
  control_.status.members[3].log = {.term = {5}, .index = {100}};
  const std::string asked = Post("/recover");
  EXPECT_THAT(asked,
              StartsWith("1 The quorum is lost. These nodes respond:\n  n1  voter  log ends at term 5, index 100  "
                         "(most up to date)\n  n4  standby  log ends at term 5, index 100\nNo response: n2 and n3."));
  EXPECT_THAT(asked, HasSubstr("start n2 or n3 again; that restores the quorum without data loss"));
  EXPECT_EQ(recoveries_, 0);
  EXPECT_THAT(Post("/recover?yes"), ::testing::AllOf(StartsWith("0 "), HasSubstr("n1 continues the cluster alone")));
  EXPECT_EQ(recoveries_, 1);
  control_.status.members[3].log = {.term = {6}, .index = {90}};
  EXPECT_THAT(Post("/recover?yes"), ::testing::AllOf(StartsWith("1 "), HasSubstr("Recover the cluster on n4")));
  EXPECT_EQ(recoveries_, 1);
}

TEST_F(ControlEndpointsTest, OnlyOneOfTwoNodesWithEqualLogsMayRecoverTheCluster) {
  control_.status = NoQuorum();
  control_.status.members[0].log = control_.status.members[3].log = {.term = {5}, .index = {100}};
  control_.status.member_id = control_.status.members[3].id;
  EXPECT_THAT(Post("/recover?yes"), ::testing::AllOf(StartsWith("1 "), HasSubstr("Recover the cluster on n1")));
  control_.status.member_id = control_.status.members[0].id;
  EXPECT_THAT(Post("/recover?yes"), StartsWith("0 "));
}

TEST_F(ControlEndpointsTest, ANodeWithoutDataCannotContinueTheCluster) {
  control_.status = NoQuorum();
  for (MemberStatus& member : control_.status.members) member.log = {};
  EXPECT_THAT(Post("/recover?yes"), ::testing::AllOf(StartsWith("1 "), HasSubstr("have no data of the cluster yet")));
  EXPECT_EQ(recoveries_, 0);
}

TEST_F(ControlEndpointsTest, ARecoveryThatOnlyASpareKnowsCanBeRepeated) {
  control_.status = NoQuorum();
  control_.status.continued_by = control_.status.members[1].id;
  control_.status.is_told_by_spare = true;
  control_.status.members[0].log = {.term = {5}, .index = {100}};
  control_.status.other_histories = {{OtherHistory::Kind::kLater, "n9"}};
  EXPECT_THAT(Post("/recover"), ::testing::AllOf(StartsWith("1 "), HasSubstr("Only if they are lost for good"),
                                                 HasSubstr("A later history is known to n9")));
  EXPECT_EQ(recoveries_, 0);
  EXPECT_THAT(Post("/recover?yes"), StartsWith("0 "));
  EXPECT_EQ(recoveries_, 1);
}

TEST_F(ControlEndpointsTest, ANodeWithoutWhichTheClusterContinuedSaysSo) {
  control_.status = NoQuorum();
  control_.status.continued_by = control_.status.members[1].id;
  for (const char* path : {"/recover", "/recover?yes"}) {
    EXPECT_THAT(Post(path),
                ::testing::AllOf(StartsWith("1 "), HasSubstr("the cluster continued on n2 without this node"),
                                 ::testing::Not(HasSubstr("start n2"))));
  }
  EXPECT_THAT(Get("/status"), HasSubstr("the cluster continued on n2 without this node"));
  EXPECT_EQ(recoveries_, 0);
}

TEST_F(ControlEndpointsTest, ARemovedNodeNeitherAdvisesNorBeginsARecovery) {
  control_.status = NoQuorum();
  control_.status.lacks_writes = control_.status.was_removed = true;
  EXPECT_THAT(Get("/status"), StartsWith("2 Highly available: unknown. This node was removed from the cluster.\n"));
  for (const std::string& shown : {Get("/status"), StatusPage(DescribeCluster(control_.status))}) {
    EXPECT_THAT(shown, HasSubstr("run regent join"));
    EXPECT_THAT(shown, ::testing::Not(HasSubstr("regent recover")));
  }
  EXPECT_THAT(Get("/status?format=json"), ::testing::Not(HasSubstr("regent recover")));
  EXPECT_THAT(Post("/recover?yes"), StartsWith("1 There is nothing to recover"));
  EXPECT_EQ(recoveries_, 0);
}

}  // namespace
}  // namespace regent::server
