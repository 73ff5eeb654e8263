// The HTTP paths for operators and the commands behind them, on a cluster that follows the changes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>

#include "api/contract/errors.h"
#include "tests/server/admin/endpoints_fixture.h"

namespace regent::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;
using namespace std::chrono_literals;

TEST_F(ControlEndpointsTest, TheExitCodeOfTheStatusTellsTheAvailability) {
  EXPECT_THAT(Get("/status"), StartsWith("0 Highly available: yes"));
  control_.status = TwoNodes();
  EXPECT_THAT(Get("/status"), StartsWith("1 Highly available: no"));
  control_.status = NoQuorum();
  EXPECT_THAT(Get("/status"), StartsWith("2 Highly available: no"));
  EXPECT_THAT(Get("/status?format=json"), StartsWith("2 {\"cluster_id\":"));
  EXPECT_THAT(Get("/status?format=xml"), StartsWith("3 the format must be text or json"));
}

TEST_F(ControlEndpointsTest, ANodeThatHasJustStartedListensBeforeItReportsALostQuorum) {
  control_.status = NoQuorum();
  Ask(Request("GET", "/status"));
  scheduler_.RunFor(1s);
  EXPECT_FALSE(response_.has_value());
  control_.status = ThreeNodes();
  scheduler_.RunFor(1s);
  ASSERT_TRUE(response_.has_value());
  EXPECT_THAT(Shown(*response_), StartsWith("0 "));
  scheduler_.RunFor(5s);
  control_.status = NoQuorum();
  Ask(Request("GET", "/status"));
  scheduler_.RunFor(1ms);
  ASSERT_TRUE(response_.has_value()) << "later, it answers at once";
  EXPECT_THAT(Shown(*response_), StartsWith("2 "));
}

class WaitAfterStartTest : public ControlEndpointsTest, public ::testing::WithParamInterface<const char*> {};
INSTANTIATE_TEST_SUITE_P(States, WaitAfterStartTest,
                         ::testing::Values("/status?wait=synced", "/status?wait=synced,settled"));

TEST_P(WaitAfterStartTest, ANodeListensBeforeItReportsThatItIsInSync) {
  control_.status = OneLost();
  Ask(Request("GET", GetParam()));
  scheduler_.RunFor(1s);
  EXPECT_FALSE(response_.has_value());
  control_.status = ThreeNodes();
  scheduler_.RunFor(1s);
  ASSERT_TRUE(response_.has_value());
  EXPECT_THAT(Shown(*response_), StartsWith("0 Highly available: yes"));
  control_.status = OneLost();
  EXPECT_THAT(Get(GetParam()), StartsWith("0 Highly available: no"));
}

TEST_F(ControlEndpointsTest, ShowsOneMember) {
  EXPECT_THAT(Get("/status?node=n5"), StartsWith("0 n5\n  ID "));
  EXPECT_THAT(Get("/status?node=1005&format=json"), StartsWith("0 {\"id\":\"1005\""));
  EXPECT_THAT(Get("/status?node=n9"), StartsWith("3 there is no member \"n9\". The members are n1 (1001)"));
}

TEST_F(ControlEndpointsTest, OnlyBrowsersGetThePage) {
  Ask(Request("GET", "/", "Accept: text/html,application/xhtml+xml\r\n"));
  scheduler_.RunFor(1ms);
  ASSERT_TRUE(response_.has_value());
  EXPECT_THAT(response_->body, StartsWith("<!doctype html>"));
  EXPECT_THAT(Get("/"), StartsWith("404 there is no /;"));
}

TEST_F(ControlEndpointsTest, ReadersOfMetricsCanChangeAndAwaitNothing) {
  using enum Routes::Asker;
  std::vector<int> statuses;
  const auto note = [&](const HttpResponse& response) { statuses.push_back(response.status); };
  for (const char* path : {"/status", "/drain"}) routes_.Handle(kReader, Request("POST", path), note);
  for (const char* query : {"/status?wait=ha", "/status"}) routes_.Handle(kReader, Request("GET", query), note);
  EXPECT_THAT(Get("/drain"), StartsWith("405"));
  EXPECT_THAT(statuses, ::testing::ElementsAre(405, 404, 400, 200));
  EXPECT_EQ(control_.reads, 1);
  EXPECT_THAT(control_.changes, IsEmpty());
}

TEST_F(ControlEndpointsTest, WaitsForAStateWithoutBlocking) {
  control_.status = OneLost();
  Ask(Request("GET", "/status?wait=ha,synced&node=n2&timeout=10s"));
  scheduler_.RunFor(5s);
  EXPECT_FALSE(response_.has_value());
  control_.status = ThreeNodes();
  scheduler_.RunFor(1s);
  ASSERT_TRUE(response_.has_value());
  EXPECT_THAT(Shown(*response_), StartsWith("0 n2\n"));
}

TEST_F(ControlEndpointsTest, AWaitThatTimesOutSaysWhatIsMissing) {
  control_.status = OneLost();
  EXPECT_THAT(Get("/status?wait=synced&node=n2&timeout=1s"),
              ::testing::AllOf(StartsWith("1 "), HasSubstr("timed out: n2 is not in sync: unreachable for 3m\n")));
  EXPECT_THAT(Get("/status?wait=stoppable&timeout=1s"), HasSubstr("the cluster would have no quorum without n1\n"));
  control_.status = NoQuorum();
  EXPECT_THAT(Get("/status?wait=ha&timeout=1s"), StartsWith("2 "));
}

// A new node settles as a standby, or gets a vote a few seconds after it is in sync.
TEST_F(ControlEndpointsTest, ANodeIsSettledWhenItIsReadyAndNoVoteMoves) {
  control_.status = TwoNodes();
  EXPECT_THAT(Get("/status?wait=settled&node=n2"), StartsWith("0 "));
  control_.status.members[1].state = MemberState::kSettling;
  EXPECT_THAT(Get("/status?wait=settled&node=n2&timeout=1s"), HasSubstr("timed out: n2 is not ready yet\n"));
  control_.status = TwoNodes();
  control_.status.next_voters = {0x1001, 0x1002, 0x1003};
  control_.status.next_why = "n2 and n3 become voters";
  EXPECT_THAT(Get("/status?wait=settled&node=n2&timeout=1s"),
              HasSubstr("timed out: a change of the voters is pending: n2 and n3 become voters\n"));
}

TEST_F(ControlEndpointsTest, RefusesUnknownStatesAndDurations) {
  EXPECT_THAT(Get("/status?wait=happy"), StartsWith("3 cannot wait for \"happy\": the states are"));
  EXPECT_THAT(Get("/status?wait"), StartsWith("3 cannot wait for \"\""));
  EXPECT_THAT(Get("/status?wait=ha&timeout=soon"), StartsWith("3 \"soon\" is not a duration"));
  EXPECT_THAT(Post("/drain?timeout=soon"), StartsWith("3 \"soon\" is not a duration"));
}

// The vote of n4 moves to n5 two seconds after the drain.
TEST_F(ControlEndpointsTest, DrainReturnsWhenTheVoteHasMoved) {
  control_.on_change = [this] {
    control_.status.members[3].drained = true;
    control_.status.next_voters = {0x1001, 0x1003, 0x1005};
    loop_->PostAfter(2s, [this] {
      control_.status.members[3].role = MemberRole::kStandby;
      control_.status.members[4].role = MemberRole::kVoter;
    });
  };
  Ask(Request("POST", "/drain?node=n4"));
  scheduler_.RunFor(1s);
  EXPECT_FALSE(response_.has_value());
  scheduler_.RunFor(2s);
  ASSERT_TRUE(response_.has_value());
  EXPECT_EQ(Shown(*response_), "0 n4 has no vote and does not lead: it can be switched off.\n");
  EXPECT_THAT(control_.changes, ElementsAre("drained/1004=on"));
}

TEST_F(ControlEndpointsTest, ADrainWaitsForAStandbyThatIsAboutToBeReady) {
  control_.status.members[4].state = MemberState::kSettling;
  control_.on_change = [this] {
    control_.status.members[3].drained = true;
    loop_->PostAfter(5s, [this] { control_.status.members[3].role = MemberRole::kStandby; });
  };
  EXPECT_EQ(Post("/drain?node=n4"), "0 n4 has no vote and does not lead: it can be switched off.\n");
}

TEST_F(ControlEndpointsTest, ADrainedNodeKeepsItsVoteIfNobodyCanTakeItOver) {
  control_.status = ThreeNodes();
  control_.on_change = [this] { control_.status.members[0].drained = true; };
  EXPECT_EQ(Post("/drain"),
            "0 n1 keeps its vote: no standby is ready to take it over.\n"
            "It can be switched off, because the quorum holds without it.\n");
  control_.status.members[1].drained = true;
  EXPECT_THAT(Post("/drain"), HasSubstr("\nIt can be switched off, but not at the same time as n2 (drained as well)"));
  control_.status.members[0].stoppable = false;
  EXPECT_THAT(Post("/drain"), StartsWith("1 n1 keeps its vote: no standby is ready to take it over.\nDo not switch"));
  control_.status.healing = false;
  control_.status.next_voters = {0x1002};
  EXPECT_THAT(Post("/drain"), StartsWith("1 n1 keeps its vote: healing is off"));
}

TEST_F(ControlEndpointsTest, ADrainThatFailsChangesNothingAndSaysWhatToDo) {
  control_.status = OneNode();
  EXPECT_EQ(Post("/drain"),
            "1 n1 keeps its vote: no standby is ready to take it over.\n"
            "Do not switch it off: the cluster would have no quorum, and all writes would fail.\n"
            "To make it possible: add two more machines. Then try again.\n");
  EXPECT_THAT(control_.changes, IsEmpty());

  control_.status = OneLost();
  control_.on_change = [this] { control_.status.members[0].drained = control_.changes.back() == "drained/1001=on"; };
  EXPECT_THAT(Post("/drain"), ::testing::AllOf(StartsWith("1 n1 keeps its vote"), HasSubstr(": start n2 again, or")));
  EXPECT_THAT(control_.changes, ElementsAre("drained/1001=on", "drained/1001="));

  control_.changes.clear();
  control_.on_read = [this] {
    if (!control_.changes.empty()) control_.outcome = absl::UnavailableError("etcdserver: request timed out");
  };
  EXPECT_THAT(Post("/drain"), HasSubstr("\nIt stays drained, because the cluster cannot be changed now (etcdserver: "
                                        "request timed out). To cancel that later: regent undrain n1\n"));
}

TEST_F(ControlEndpointsTest, ADrainThatTakesTooLongSaysWhatItWaitsFor) {
  control_.on_change = [this] {
    control_.status.members[3].drained = true;
    control_.status.next_voters = {0x1001, 0x1003, 0x1005};
    control_.status.next_blocked_by = "five changes in ten minutes";
  };
  EXPECT_THAT(Post("/drain?node=n4&timeout=3s"), StartsWith("0 n4 keeps its vote: five changes in ten minutes.\n"));
}

TEST_F(ControlEndpointsTest, UndrainRemovesTheSetting) {
  EXPECT_EQ(Post("/undrain?node=n4"), "0 n4 is no longer drained: it may vote again.\n");
  EXPECT_THAT(control_.changes, ElementsAre("drained/1004="));
}

TEST_F(ControlEndpointsTest, RemoveDrainsFirst) {
  EXPECT_THAT(Post("/remove?node=n2"), StartsWith("0 n2 was removed from the cluster."));
  EXPECT_THAT(control_.changes, ElementsAre("drained/1002=on", "remove 2"));
  EXPECT_EQ(Post("/remove"), "3 name the node to remove\n");
}

TEST_F(ControlEndpointsTest, ARemovalIsRepeatedAfterAChangeOfTheLeader) {
  control_.status.healing = false;
  control_.outcome = api::ErrLeaderChanged();
  Ask(Request("POST", "/remove?node=n2"));
  scheduler_.RunFor(1s);
  EXPECT_FALSE(response_.has_value());
  control_.outcome = api::ErrMemberNotFound();  // the first request was carried out
  scheduler_.RunFor(1s);
  ASSERT_TRUE(response_.has_value());
  EXPECT_THAT(Shown(*response_), StartsWith("0 n2 was removed"));
}

TEST_F(ControlEndpointsTest, ARemovalGivesUpIfTheVotersKeepReconnecting) {
  control_.status.healing = false;
  control_.outcome = api::ErrUnhealthy();
  Ask(Request("POST", "/remove?node=n2"));
  scheduler_.RunFor(7s);
  EXPECT_FALSE(response_.has_value());
  scheduler_.RunFor(2s);
  ASSERT_TRUE(response_.has_value());
  EXPECT_THAT(Shown(*response_), StartsWith("1 cannot remove n2: too few of the other voters have a steady"));
}

TEST_F(ControlEndpointsTest, RemoveAsksBeforeTheClusterLosesItsSafety) {
  control_.status = ThreeNodes();
  control_.on_change = [this] { control_.status.members[2].drained = true; };
  EXPECT_THAT(Post("/remove?node=n3"),
              ::testing::AllOf(StartsWith("1 Without n3, a single machine"), HasSubstr("regent remove n3 --yes\n")));
  EXPECT_THAT(control_.changes, IsEmpty());
  EXPECT_THAT(Post("/remove?node=n3&yes"), StartsWith("0 n3 was removed"));
  EXPECT_THAT(control_.changes, ElementsAre("drained/1003=on", "remove 3"));
}

TEST_F(ControlEndpointsTest, RemoveNeverCostsTheQuorum) {
  control_.status = OneLost();
  control_.on_change = [this] { control_.status.members[2].drained = true; };
  EXPECT_THAT(Post("/remove?node=n3&yes"), StartsWith("1 n3 cannot be removed: the cluster would have no quorum"));
  EXPECT_THAT(control_.changes, ElementsAre("drained/1003=on", "drained/1003="));
  control_.status = OneNode();
  EXPECT_THAT(Post("/remove?node=n1&yes"), StartsWith("1 n1 is the only member"));
}

TEST_F(ControlEndpointsTest, WithoutAQuorumEveryChangeIsRefusedWithTheReason) {
  control_.status = NoQuorum();
  for (const char* change : {"drain?node=n4", "undrain", "remove?node=n2&yes", "set?voters=5", "set?node=n2&zone=b",
                             "token", "token/revoke"}) {
    EXPECT_THAT(Post("/" + std::string(change)),
                StartsWith("1 the cluster has no quorum, so it cannot be changed: start n2 or"))
        << change;
  }
  EXPECT_THAT(control_.changes, IsEmpty());
}

// For the first second, it has no reports of the others.
TEST_F(ControlEndpointsTest, ANodeThatHasJustStartedLooksForTheQuorumFirst) {
  for (const HttpRequest& request : {Request("POST", "/undrain?node=n2"), Request("GET", "/status?wait=synced")}) {
    control_.status = NoQuorum();
    Ask(request);
    scheduler_.RunFor(1s);
    EXPECT_FALSE(response_.has_value());
    control_.status = ThreeNodes();
    scheduler_.RunFor(1s);
    ASSERT_TRUE(response_.has_value());
    EXPECT_THAT(Shown(*response_), StartsWith("0 "));
  }
}

TEST_F(ControlEndpointsTest, ASettingIsProposedAgainAfterAChangeOfTheLeader) {
  control_.outcome = api::ErrLeaderChanged();
  Ask(Request("POST", "/set?healing=on"));
  scheduler_.RunFor(1s);
  EXPECT_FALSE(response_.has_value());
  control_.outcome = absl::OkStatus();
  scheduler_.RunFor(1s);
  ASSERT_TRUE(response_.has_value());
  EXPECT_EQ(Shown(*response_), "0 healing is now on.\n");
  control_.outcome = absl::FailedPreconditionError("the request needs command format 2");
  EXPECT_EQ(Post("/set?healing=on"), "1 cannot change the setting healing: the request needs command format 2\n");
}

TEST_F(ControlEndpointsTest, AFailedWriteIsReported) {
  control_.outcome = absl::UnavailableError("etcdserver: request timed out");
  EXPECT_EQ(Post("/set?voters=5"), "1 cannot change the setting voters: etcdserver: request timed out\n");
  EXPECT_EQ(Post("/drain"), "1 cannot change the setting drained/1001: etcdserver: request timed out\n");
}

TEST_F(ControlEndpointsTest, TheWaitForHighAvailabilityDoesNotRelyOnOlderReports) {
  control_.status = ThreeNodes();
  control_.status.members[1].silence = 2500ms;
  Ask(Request("GET", "/status?wait=ha"));
  scheduler_.RunFor(1s);
  EXPECT_FALSE(response_.has_value());
  control_.status.members[1].silence = 300ms;
  scheduler_.RunFor(1s);
  ASSERT_TRUE(response_.has_value());
  EXPECT_THAT(Shown(*response_), StartsWith("0 "));
}

TEST_F(ControlEndpointsTest, ATokenIsPrintedAsTheCommandForAnotherMachine) {
  const std::string target = "10.0.0.1:2380/a2tra2tra2tra2tra2tra2tra2tra2tra2tra2tra2tzc3Nzc3Nzc3Nzc3Nzc3Nz";
  EXPECT_EQ(Post("/token"),
            "0 To add another machine, run this command there within one hour:\n  regent join " + target + "\n");
  EXPECT_THAT(Post("/token?ttl=5m&uses=3"), StartsWith("0 To add up to 3 machines, run this command there within 5m:"));
  EXPECT_THAT(Post("/token?format=json"), HasSubstr("\"join\":\"" + target + "\""));
  EXPECT_THAT(control_.changes, ElementsAre("token 3600 0", "token 300 3", "token 3600 0"));
  EXPECT_THAT(Post("/token?uses=0"), StartsWith("3 uses must be"));
  EXPECT_THAT(Post("/token?ttl=soon"), StartsWith("3 ttl: "));
  EXPECT_THAT(Get("/token"), StartsWith("405"));
}

TEST_F(ControlEndpointsTest, TokensAreRevokedOrTheReasonIsGiven) {
  EXPECT_THAT(Post("/token/revoke"), StartsWith("0 All join tokens are revoked"));
  control_.outcome = absl::InvalidArgumentError("the token is valid for too long");
  EXPECT_THAT(Post("/token?ttl=9999h"), StartsWith("3 cannot create a join token: the token is valid for too long"));
  control_.outcome = absl::FailedPreconditionError("no keys");
  EXPECT_THAT(Post("/token"), StartsWith("1 cannot create a join token: no keys"));
}

TEST_F(ControlEndpointsTest, OnlyAnErrorThatPassesDelaysTheAnswerToATokenRequest) {
  control_.outcome = absl::UnimplementedError("no keys");
  Ask(Request("POST", "/token"));
  ASSERT_TRUE(response_.has_value());
  EXPECT_EQ(Shown(*response_), "1 cannot create a join token: no keys\n");
  control_.outcome = absl::FailedPreconditionError("the request needs command format 2");
  Ask(Request("POST", "/token"));
  EXPECT_FALSE(response_.has_value());
}

TEST_F(ControlEndpointsTest, SetChangesOneSetting) {
  EXPECT_EQ(Post("/set?voters=5"), "0 voters is now 5.\n");
  EXPECT_EQ(Post("/set?voters="), "0 voters has its default value again.\n");
  EXPECT_EQ(Post("/set?node=n2&zone=b"), "0 n2 is now in zone b.\n");
  EXPECT_EQ(Post("/set?node=n2&zone="), "0 n2 has no zone of its own any more.\n");
  EXPECT_THAT(control_.changes, ElementsAre("voters=5", "voters=", "zone/1002=b", "zone/1002="));
  EXPECT_EQ(Post("/set?voters=4"), "3 the setting voters cannot be \"4\": it must be 1, 3, 5 or 7\n");
  for (const char* internal : {"quota=1", "downgrade=3.6.0", "own-zone/1002=b", "node-zone/1002=b", "strained/1002=on",
                               "backup-dir/1002=on", "incident/1002=", "retired/1002="}) {
    EXPECT_THAT(Post("/set?" + std::string(internal)), StartsWith("3 there is no setting")) << internal;
  }
  EXPECT_EQ(control_.changes.size(), 4u);
  for (const char* bad : {"", "voters=5&healing=on", "node=n9&zone=a"}) {
    EXPECT_THAT(Post("/set?" + std::string(bad)), StartsWith("3 ")) << bad;
  }
}

TEST_F(ControlEndpointsTest, BackupsAreMadeAndListed) {
  EXPECT_EQ(Get("/backup"), "0 There are no backups yet.\n");
  EXPECT_THAT(Get("/status"), HasSubstr("\nLast backup: none\n"));
  backups_.current.backups = {
      {.path = "/b/n1/backup-000001", .unix_seconds = kNow - 3600, .revision = 5, .bytes = 3 << 20},
      {.path = "/b/n1/backup-000002", .unix_seconds = kNow - 180, .revision = 1234, .bytes = uint64_t{5} << 30}};
  EXPECT_EQ(Get("/backup"),
            "0 2026-01-01T11:04:54Z  revision 5  3.0 MiB  /b/n1/backup-000001\n"
            "2026-01-01T12:01:54Z  revision 1,234  5.0 GiB  /b/n1/backup-000002\n");
  EXPECT_EQ(Post("/backup"),
            "0 Backed up revision 1,234 in 45s: 5.0 GiB, of which 2.0 KiB had to be copied.\n/b/n1/backup-000002\n");
  EXPECT_THAT(Post("/backup?format=json"), HasSubstr(R"("bytes":5368709120,"copied_bytes":2048,"ms":45000})"));
  EXPECT_THAT(Get("/backup?format=json"), HasSubstr(R"([{"path":"/b/n1/backup-000001","at":"2026-01-01T11:04:54Z",)"));
  EXPECT_THAT(Get("/status"), HasSubstr("\nLast backup: 3m ago\n"));
  EXPECT_THAT(Get("/status?format=json"), HasSubstr(R"("backup":{"at":"2026-01-01T12:01:54Z","failure":""}})"));
}

TEST_F(ControlEndpointsTest, AnyWarningFailsTheStrictStatus) {
  EXPECT_THAT(Get("/status/strict"), StartsWith("0 "));
  backups_.current.failure = "no space";
  EXPECT_THAT(Get("/status"), StartsWith("0 "));
  for (const char* query : {"", "?node=n1", "?wait=ha", "?format=json"})
    EXPECT_THAT(Get("/status/strict" + std::string(query)), StartsWith("1 ")) << query;
  EXPECT_THAT(response_->body, HasSubstr(R"("warnings":["The last backup has failed: no space"])"));
  control_.status = NoQuorum();
  EXPECT_THAT(Get("/status/strict"), StartsWith("2 "));
}

// With two descriptions, the exit code could belong to other warnings than those that are printed.
TEST_F(ControlEndpointsTest, TheStrictStatusDescribesEachFeatureOnce) {
  struct Flapping final : Feature {
    StatusSection Describe(const ClusterStatus&, StatusForm) override {
      return {.warnings = {{.code = "test", .text = "description " + std::to_string(++descriptions)}}};
    }
    int descriptions = 0;
  };
  FeatureList features;
  Flapping& feature = features.Add(std::make_unique<Flapping>());
  ControlEndpoints endpoints{control_, *loop_, [] { return 0.0; }, nullptr, nullptr, nullptr, &features};
  Routes routes;
  endpoints.AddTo(routes);
  for (const char* target : {"/status/strict", "/status/strict?format=json"}) {
    feature.descriptions = 0;
    std::string shown;
    routes.Handle(Routes::Asker::kOperator, Request("GET", target),
                  [&](const HttpResponse& response) { shown = Shown(response); });
    scheduler_.RunFor(1min);
    EXPECT_THAT(shown, testing::AllOf(StartsWith("1 "), HasSubstr("description 1"))) << target;
    EXPECT_EQ(feature.descriptions, 1) << target;
  }
}

TEST_F(ControlEndpointsTest, AFailedBackupSaysWhy) {
  backups_.current.failure = "the disk is <full>";
  EXPECT_EQ(Post("/backup"), "1 the backup failed: the disk is <full>\n");
  EXPECT_THAT(Get("/status"), HasSubstr("\nWarning: The last backup has failed: the disk is <full>\n"));
  Ask(Request("GET", "/", "Accept: text/html\r\n"));
  scheduler_.RunFor(1ms);
  ASSERT_TRUE(response_.has_value());
  EXPECT_THAT(response_->body, HasSubstr("The last attempt failed: the disk is &lt;full&gt;"));
  ControlEndpoints without{control_, *loop_, [] { return static_cast<double>(kNow); }, nullptr, nullptr};
  Routes routes;
  without.AddTo(routes);
  routes.Handle(Routes::Asker::kOperator, Request("POST", "/backup"), [](HttpResponse response) {
    EXPECT_THAT(Shown(response), StartsWith("1 this server makes no backups: start it with --backup-dir=DIR"));
  });
}

TEST_F(ControlEndpointsTest, NamesStayTextInEveryCommandAndState) {
  const std::string odd = "odd\x1b[2J\r\xc2\x9b\nforged", in_url = "odd%1b%0aforged";
  backups_.current.backups.emplace_back().path = odd;
  for (const std::string& command : std::vector<std::string>{
           "GET /status", "GET /status?format=json", "GET /status?node=1002",
           "GET /status?wait=ha,synced,stoppable,settled&timeout=1s", "GET /status?wait=" + in_url, "GET /backup",
           "POST /backup", "POST /drain", "POST /drain?node=1002", "POST /undrain", "POST /remove?node=1002",
           "POST /remove?node=1001&yes", "POST /remove?node=" + in_url, "POST /set?zone=" + in_url,
           "POST /set?voters=" + in_url, "POST /token", "POST /recover", "POST /recover?yes"}) {
    std::string answers;
    for (auto& [name, status] : AllClusters()) {
      for (MemberStatus& member : status.members) {
        member.name = member.zone = member.why_not = odd;
        member.log.index.value = 1;
      }
      for (ZoneStatus& zone : status.zones) zone.name = odd;
      status.next_why = status.next_blocked_by = odd;
      control_.status = status;
      answers += AskFor(command.substr(0, command.find(' ')), command.substr(command.find(' ') + 1));
    }
    EXPECT_THAT(answers, HasSubstr("odd")) << command;
    for (const char* raw : {"\x1b", "\r", "\xc2\x9b", "\nforged"})
      EXPECT_EQ(answers.find(raw), std::string::npos) << command;
  }
}

TEST_F(ControlEndpointsTest, ASuggestedCommandHasTheIdInsteadOfAnUnsuitableName) {
  control_.status = ThreeNodes();
  for (const char* name : {"n2; date", "--yes", "n3"}) {
    control_.status.members[1].name = name;
    EXPECT_THAT(Post("/remove?node=1002"), HasSubstr("regent remove 1002 --yes"));
  }
}

}  // namespace
}  // namespace regent::server
