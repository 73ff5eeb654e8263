// The status as text, JSON, page and metrics, for clusters in every state.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/admin/status_json.h"
#include "server/admin/status_metrics.h"
#include "server/admin/status_page.h"
#include "server/admin/status_text.h"
#include "tests/server/admin/check_nesting.h"
#include "tests/server/admin/clusters.h"
#include "tests/server/admin/fake_control.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// The example in status_text.h.
TEST(StatusTextTest, ShowsWhoVotesAndWhatMayFail) {
  ClusterStatus status = Replaced();
  for (MemberStatus& member : status.members) member.version = "0.3.0";
  EXPECT_EQ(StatusText(DescribeCluster(status), kNow),
            "Highly available: yes (can lose any 1 of 3 voters, or zone a, b or c)\n"
            "  NAME  ADDRESS   VERSION  ZONE  ROLE      NOTES\n"
            "  n1    10.0.0.1  0.3.0    a     leader\n"
            "  n3    10.0.0.3  0.3.0    b     voter\n"
            "  n4    10.0.0.4  0.3.0    c     voter     replaced n2 at 12:01:54 UTC\n"
            "  n5    10.0.0.5  0.3.0    a     standby   ready\n"
            "  n2    10.0.0.2  0.3.0    c     standby   unreachable for 3m\n"
            "Next change: none\n");
}

TEST(StatusTextTest, SaysWhatToDoWithoutHighAvailability) {
  EXPECT_THAT(StatusText(DescribeCluster(OneNode()), kNow),
              StartsWith("Highly available: no (add two more machines)\n"));
  EXPECT_THAT(StatusText(DescribeCluster(TwoNodes()), kNow),
              StartsWith("Highly available: no (add a third machine, or a witness: regent witness start)\n"));
  EXPECT_THAT(StatusText(DescribeCluster(NoQuorum()), kNow),
              StartsWith("Highly available: no. There is no quorum, so all writes fail.\nWhat to do: start n2 or n3"));
  EXPECT_THAT(StatusText(DescribeCluster(HealingOff()), kNow),
              HasSubstr("\nHealing: off (regent set healing=on lets the cluster replace lost voters)\n"
                        "Next change: n4 replaces n2 (lost); waiting: healing is off\n"));
}

TEST(StatusTextTest, ShowsTheTroublesOfMembers) {
  EXPECT_THAT(StatusText(DescribeCluster(Drained()), kNow), HasSubstr("standby   ready, drained\n"));
  const std::string text = StatusText(DescribeCluster(FifteenMembers()), kNow);
  for (const char* line : {"n3    10.0.0.3   unknown  z0    voter     slow disk: 140 ms per write\n",
                           "n7    10.0.0.7   unknown        standby   catching up, 1,234,567 entries behind\n",
                           "standby   disk full\n", "standby   stopping\n", "standby   never started\n"}) {
    EXPECT_THAT(text, HasSubstr(line));
  }
}

TEST(StatusTextTest, CountsManySparesAndListsThoseThatNeedAttention) {
  ClusterStatus status = HundredNodes();
  const std::string text = StatusText(DescribeCluster(status), kNow);
  EXPECT_EQ(std::ranges::count(text, '\n'), 11);
  EXPECT_THAT(text, HasSubstr("spare     ready, little disk space\n"));
  EXPECT_THAT(text, HasSubstr("\nSpares: 94 serving (47 in zone a, 47 in zone b), 1 unreachable."));
  EXPECT_THAT(StatusPage(DescribeCluster(status)), HasSubstr("n7: it has too little disk space"));
  EXPECT_THAT(MemberText(status, status.spares[1]), HasSubstr("Why it has no copy    it has too little disk space\n"));
  for (MemberStatus& spare : status.spares) spare.drained = true;
  EXPECT_THAT(StatusText(DescribeCluster(status), kNow), HasSubstr("  and 85 more spares that need attention\n"));
}

TEST(StatusPageTest, ReadsAsSentencesAndShowsTheRisksBeforeTheCharts) {
  EXPECT_THAT(StatusPage(DescribeCluster(NoQuorum())), Not(HasSubstr("If this fails")));
  ClusterStatus status = OneLost();
  status.next_voters = {0x1001};
  status.next_why = "n4 replaces n2";
  EXPECT_THAT(StatusPage(DescribeCluster(status)),
              HasSubstr("one more failure can stop it. Wait a moment: n4 replaces n2.</p>"));
  EXPECT_THAT(StatusPage(DescribeCluster(Alarmed())), Not(HasSubstr("The cluster works")));
  const StatusSection section{.warnings = {{.code = "test", .text = "It ends here."}},
                              .html = "<section>risk</section>",
                              .wide_html = "<section>chart</section>"};
  const std::string page = StatusPage(DescribeCluster(status, {section}));
  EXPECT_THAT(page, HasSubstr("<p>It ends here.</p>"));
  for (const char* risk : {"If this fails", ">risk<"}) EXPECT_LT(page.find(risk), page.find(">chart<")) << risk;
}

TEST(StatusPageTest, TheBannerHasTheSeverityThatTheFleetShows) {
  ClusterStatus lost_spare = ThreeNodes();
  lost_spare.spares = {{.id = 9, .name = "n9", .role = MemberRole::kSpare, .state = MemberState::kUnreachable}};
  const std::vector<std::tuple<ClusterStatus, SiteHealth, std::string>> cases = {
      {ThreeNodes(), SiteHealth::kHealthy, "class=good><h1>Highly"},
      {OneNode(), SiteHealth::kNotHighlyAvailable, "class=neutral><h1>Not highly"},
      {OneLost(), SiteHealth::kDegraded, "class=warning><h1>Not highly"},
      {lost_spare, SiteHealth::kDegraded, "class=warning><h1>Highly"},
      {Alarmed(), SiteHealth::kAlarm, "class=bad><h1>Not highly"}};
  for (const auto& [status, health, banner] : cases) {
    EXPECT_EQ(DescribeCluster(status).health, health) << banner;
    EXPECT_THAT(StatusPage(DescribeCluster(status)), HasSubstr(banner));
  }
}

TEST(StatusJsonTest, AWarningHasACodeAndItsAdvice) {
  ClusterStatus status = ThreeNodes();
  status.members[0].repairs = kRepairsOfFailingDisk;
  EXPECT_THAT(
      StatusJson(DescribeCluster(status)),
      HasSubstr(R"("warnings":["n1 needs repairs again and again: replace its disk"],"warning_details":[{"code":)"
                R"("failing_disk","severity":"warning","text":"n1 needs repairs again and again",)"
                R"("advice":"replace its disk"}])"));
}

TEST(StatusTextTest, ShowsTheAlarmsAndWhatToDo) {
  ClusterStatus status = Alarmed();
  EXPECT_THAT(
      StatusText(DescribeCluster(status), kNow),
      HasSubstr(
          "\nAlarm CORRUPT: n2 has different data, so all writes fail. Replace n2, then run etcdctl alarm disarm\n"
          "Alarm NOSPACE: n3 has no space, so writes that add data fail. Free space, then run etcdctl alarm disarm\n"));
  EXPECT_THAT(StatusPage(DescribeCluster(status)), HasSubstr("<p>CORRUPT: n2 has different data"));
  EXPECT_THAT(StatusJson(DescribeCluster(status)), HasSubstr(R"("alarms":[{"alarm":"CORRUPT","member":"1002"},)"));
  status.alarms = {{0, api::AlarmType::kCorrupt}};
  EXPECT_THAT(StatusText(DescribeCluster(status), kNow), HasSubstr("Alarm CORRUPT: the members have different data"));
}

TEST(StatusTextTest, AStoreBeforeItsFirstFlushIsNotShownAsEmpty) {
  ClusterStatus status = ThreeNodes();
  status.members[0].free_bytes = 3 << 20;
  EXPECT_THAT(StatusPage(DescribeCluster(status)), HasSubstr("unknown<small>3.0 MiB free"));
  EXPECT_THAT(MemberText(status, status.members[0]), Not(HasSubstr("0 bytes")));
}

TEST(StatusTextTest, ShowsRepairsAndIncidentsEverywhere) {
  ClusterStatus status = Replaced();
  status.members[0].repairs = 3;
  status.members[0].version = "9.9.9";
  status.members[0].free_bytes = 3 << 20;
  status.members[1].problem = "<b>\x1b[31m is damaged";
  status.incidents = {
      {.kind = api::IncidentRequest::Kind::kLoss, .member_id = 0xabc, .name = "n9", .unix_seconds = kNow}};
  for (const std::string& shown : {StatusText(DescribeCluster(status), kNow), StatusPage(DescribeCluster(status))}) {
    for (const char* part : {"replace its disk", "is damaged", "member-0000000000000abc", "regent confirm"})
      EXPECT_THAT(shown, HasSubstr(part));
    EXPECT_THAT(shown, Not(HasSubstr("\x1b")));
  }
  EXPECT_THAT(StatusPage(DescribeCluster(status)),
              ::testing::AllOf(HasSubstr("9.9.9"), HasSubstr("3.0 MiB"), HasSubstr("&lt;b&gt;?[31m")));
  EXPECT_THAT(StatusJson(DescribeCluster(status)),
              HasSubstr(R"("incidents":[{"kind":"loss","member":"abc","name":"n9",)"));
}

TEST(StatusTextTest, KeepsControlCharactersFromTheTerminal) {
  for (const std::string& text :
       {StatusText(DescribeCluster(OddNames()), kNow), MemberText(OddNames(), OddNames().members[1])}) {
    EXPECT_THAT(text, HasSubstr("?[31mn2??"));
    EXPECT_THAT(text, Not(HasSubstr("\x1b")));
  }
}

TEST(StatusTextTest, ExplainsWhyAMemberDoesNotVote) {
  const ClusterStatus status = Replaced();
  EXPECT_THAT(MemberText(status, status.members[4]), HasSubstr("Why it does not vote  three members vote already\n"));
  EXPECT_THAT(MemberText(status, status.members[0]), Not(HasSubstr("Why")));
}

TEST(StatusJsonTest, HasTheStableFields) {
  const std::vector<StatusSection> sections = {
      {.json_name = "move", .json = "null"}, {}, {.json_name = "archive", .json = "null"}};
  ClusterStatus status = HealingOff();
  status.zones = {{"a", true}, {"b", false}};
  status.members = {status.members[1]};
  status.members[0].zone = "a";
  status.changes = {{.ids = {0x1001}, .why = "it \"grows\"", .unix_seconds = kNow}};
  EXPECT_EQ(
      StatusJson(DescribeCluster(status, sections)),
      R"({"cluster_id":"c1c1","highly_available":false,"quorum":true,"failure_tolerance":0,)"
      R"("zones":{"a":true,"b":false},"healing":false,"leader":"1001","members":[{"id":"1002","name":"n2",)"
      R"("zone":"a","role":"voter","state":"unreachable","lost":true,"slow":false,"ailment":"","drained":false,)"
      R"("stoppable":true,"silent_ms":180000,"behind":0,"step_ms":1.2,"peer_urls":["https://10.0.0.2:2380"],)"
      R"("why_not":"","version":"","data_bytes":0,"free_bytes":0,"repairs":0,"outdated":false,"problem":"",)"
      R"("memory_bytes":0,"pressure":{"cpu":0,"io":0,"memory":0},"busy":false,"strained":false,"has_room":true,"copy":null}],)"
      R"j("next":{"voters":["1001","1003","1004"],"why":"n4 replaces n2 (lost)",)j"
      R"("blocked_by":"healing is off"},"changes":[{"at":"2026-01-01T12:04:54Z","voters":["1001"],)"
      R"("why":"it \"grows\""}],"alarms":[],"quota_bytes":0,"incidents":[],"retired":[],"format_held_by":[],)"
      R"("spares":[],"next_copy":{"why":"","blocked_by":""},"move":null,"archive":null,)"
      R"("warnings":[],"warning_details":[],"health":"degraded","event_guard":{"on":false,"refusing":false,"refused":0}})"
      "\n");
}

TEST(StatusPageTest, IsOneCompleteDocumentInEveryState) {
  EXPECT_EQ(CheckNesting("<p><b></p></b>"), "unexpected </p> at 6");
  for (const auto& [name, status] : AllClusters()) {
    const std::string page = StatusPage(DescribeCluster(status));
    EXPECT_EQ(CheckNesting(page), "") << name;
    EXPECT_THAT(page, StartsWith("<!doctype html>"));
    EXPECT_THAT(page, HasSubstr("<noscript><meta http-equiv=refresh"));
    for (const char* external : {"http://", "https://", "src=", "@import", "url("}) {
      EXPECT_THAT(page, Not(HasSubstr(external))) << name;
    }
  }
}

TEST(StatusPageTest, EscapesWhatComesFromTheCluster) {
  const std::string page = StatusPage(DescribeCluster(OddNames()));
  EXPECT_THAT(page, HasSubstr("&lt;script&gt;alert(&#39;n1&#39;)&lt;/script&gt;"));
  EXPECT_THAT(page, Not(HasSubstr("<script>alert")));
  EXPECT_THAT(page, HasSubstr("Zürich &amp; &quot;Köln&quot;"));
}

TEST(StatusPageTest, SaysWhatFailsAndWhatToDo) {
  EXPECT_THAT(StatusPage(DescribeCluster(ThreeNodes())), HasSubstr("<h1>Highly available</h1>"));
  EXPECT_THAT(StatusPage(DescribeCluster(TwoNodes())), HasSubstr("Add a third machine"));
  EXPECT_THAT(StatusPage(DescribeCluster(NoQuorum())), HasSubstr("Start n2 or n3 again"));
  EXPECT_THAT(StatusPage(DescribeCluster(Replaced())), HasSubstr("n4 replaces n2 (lost)"));
}

TEST(StatusMetricsTest, FollowTheStatus) {
  Metrics metrics;
  FakeControl control(Replaced());
  StatusMetrics status_metrics(control, metrics);
  bool refreshed = false;
  status_metrics.Refresh([&refreshed] { refreshed = true; });
  EXPECT_TRUE(refreshed);
  std::string text = metrics.registry.Text();
  for (const char* line :
       {"\nregent_highly_available 1\n", "\nregent_failure_tolerance 1\n", "\nregent_healing 1\n",
        "\nregent_members{role=\"voter\",state=\"ready\"} 3\n",
        "\nregent_members{role=\"standby\",state=\"unreachable\"} 1\n",
        "\nregent_member_silence_seconds{member=\"n2\"} 180\n", "\nregent_member_step_seconds{member=\"n1\"} 0.0012\n",
        "\nregent_voter_changes_total{why=\"replaced\"} 1\n"}) {
    EXPECT_THAT(text, HasSubstr(line));
  }
  // A change is counted once, and a removed member disappears.
  control.status.members.erase(control.status.members.begin() + 1);
  control.status.changes.insert(control.status.changes.begin(), control.status.changes[0]);
  control.status.changes[0].unix_seconds += 100;
  status_metrics.Refresh([] {});
  status_metrics.Refresh([] {});
  text = metrics.registry.Text();
  EXPECT_THAT(text, HasSubstr("\nregent_voter_changes_total{why=\"replaced\"} 2\n"));
  EXPECT_THAT(text, Not(HasSubstr("member=\"n2\"")));
  EXPECT_THAT(text, Not(HasSubstr("unreachable")));
}

}  // namespace
}  // namespace regent::server
