// The rollback period in the status, and `regent set upgrade=`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/admin/status_json.h"
#include "server/admin/status_page.h"
#include "server/admin/status_text.h"
#include "tests/server/admin/endpoints_fixture.h"

namespace regent::server {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

class UpgradeCommands : public ControlEndpointsTest {
 protected:
  UpgradeCommands() {
    control_.status.upgrade = {
        .from_version = "0.4.0", .from_format = 18, .to_version = "0.5.0", .to_format = 19, .ends = 86'400};
  }
};

TEST_F(UpgradeCommands, TheStatusShowsTheVersionsAndTheDate) {
  const std::string versions = "from 0.4.0 (command format 18) to 0.5.0 (command format 19)";
  const std::string date = "Nodes can go back to 0.4.0 until 1970-01-02T00:00:00Z (regent set upgrade=hold extends";
  EXPECT_THAT(StatusText(DescribeCluster(control_.status), kNow), HasSubstr("\nUpgrade: " + versions + ". " + date));
  EXPECT_THAT(StatusPage(DescribeCluster(control_.status)), AllOf(HasSubstr(versions), HasSubstr(date)));
  EXPECT_THAT(StatusJson(DescribeCluster(control_.status)),
              HasSubstr(R"("upgrade":{"from_version":"0.4.0","from_format":18,"to_version":"0.5.0","to_format":19,)"
                        R"("setting":"wait","ends":86400})"));
  control_.status.upgrade->from_version = "<b>";
  EXPECT_THAT(StatusPage(DescribeCluster(control_.status)), Not(HasSubstr("to <b>")));
}

TEST_F(UpgradeCommands, ASilentNodeIsNotSaidToRunTheFormerVersion) {
  control_.status.upgrade->ends.reset();
  control_.status.format_held_by = {0x1002, 0x1003};
  EXPECT_THAT(Post("/set?upgrade="), HasSubstr("n3 runs the new version and n2 responds with the new version"));
}

TEST_F(UpgradeCommands, TheAnswerSaysUntilWhenNodesCanGoBack) {
  UpgradeStatus& upgrade = *control_.status.upgrade;
  upgrade.ends.reset();
  control_.status.format_held_by = {0x1002};
  control_.status.members[1].state = MemberState::kReady;
  EXPECT_THAT(Post("/set?upgrade="), HasSubstr("counts down only when n2 runs the new version, too.\n"));
  upgrade.choice = storage::UpgradeChoice::Kind::kHold;
  EXPECT_EQ(Post("/set?upgrade=hold"),
            "0 upgrade is now hold. Nodes can go back to 0.4.0 until you run regent set upgrade=finish.\n");
  upgrade.choice = storage::UpgradeChoice::Kind::kFinish;
  EXPECT_EQ(Post("/set?upgrade=finish"),
            "0 upgrade is now finish. Nodes can go back to 0.4.0 until n2 runs the new version.\n");
  control_.status.upgrade.reset();
  EXPECT_THAT(Post("/set?upgrade=finish"), HasSubstr("0 The cluster has the formats of this version."));
  EXPECT_THAT(Post("/set?upgrade=hold"), HasSubstr("applies to the next upgrade"));
  EXPECT_THAT(control_.changes, ElementsAre("upgrade 0", "upgrade 1", "upgrade 2", "upgrade 2", "upgrade 1"));
}

TEST_F(UpgradeCommands, AMemberThatIsDownIsNotCalledOutdated) {
  const std::string warning = "The upgrade is incomplete: upgrade, start or remove n2";
  control_.status.members = ThreeNodes().members;
  control_.status.format_held_by = {0x1002};
  EXPECT_THAT(StatusText(DescribeCluster(control_.status), kNow), HasSubstr(warning));
  control_.status.members[1].state = MemberState::kUnreachable;
  EXPECT_THAT(StatusText(DescribeCluster(control_.status), kNow), Not(HasSubstr("upgrade, start or remove")));
}

TEST_F(UpgradeCommands, AHeldOlderFormatIsAWarningWithItsCommand) {
  control_.status.upgrade = {.from_version = "0.2.0", .from_format = 9, .choice = storage::UpgradeChoice::Kind::kHold};
  EXPECT_THAT(StatusText(DescribeCluster(control_.status), kNow),
              AllOf(HasSubstr("Warning: The cluster still has the command format 9"),
                    HasSubstr("Nodes can go back to 0.4.0 until you run regent set upgrade=finish")));
}

TEST_F(UpgradeCommands, AWrongValueAndAFailedWriteAreReported) {
  EXPECT_EQ(Post("/set?upgrade=on"), "3 the setting upgrade must be wait, hold or finish\n");
  EXPECT_THAT(control_.changes, ElementsAre());
  control_.outcome = absl::UnavailableError("etcdserver: request timed out");
  EXPECT_EQ(Post("/set?upgrade=hold"), "1 cannot change the setting upgrade: etcdserver: request timed out\n");
}

}  // namespace
}  // namespace regent::server
