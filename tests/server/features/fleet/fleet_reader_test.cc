// The format of site reports, and what `regent fleet` concludes from the objects in a bucket.
#include "server/features/fleet/fleet_reader.h"

#include <gmock/gmock.h>

#include "server/features/fleet/fleet_output.h"
#include "tests/server/features/fleet/dated_bucket.h"

namespace regent::server {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

TEST(SiteReport, HasAFrozenFormat) {
  const SiteReport report{0xc1, SiteHealth::kNoQuorum, 3, 1, 7, 20, {"0.4.0"}, {"one\nhealth healthy"}};
  const std::string text =
      "regent site report 1\ncluster 00000000000000c1\nhealth no_quorum\nnodes 3\nresponding 1\noutage 7\nbackup 20\n"
      "version 0.4.0\nwarning one?health healthy\nend\n";
  EXPECT_EQ(EncodeSiteReport(report), text);
  EXPECT_EQ(EncodeSiteReport(ParseSiteReport(text).value()), text);
  EXPECT_EQ(ParseSiteReport(text + "of-a-later-version 1\nend\n").value(), ParseSiteReport(text).value());
  for (size_t size = 0; size < text.size(); ++size) EXPECT_FALSE(ParseSiteReport(text.substr(0, size)).ok()) << size;
  EXPECT_EQ(SiteReportName("shop-17", 0xab), "reports/shop-17_00000000000000ab");
}

TEST(SiteReport, TheLargestOneIsSmallAndCountsWhatItLeavesOut) {
  SiteReport report{UINT64_MAX, SiteHealth::kNoQuorum, UINT32_MAX, UINT32_MAX, UINT32_MAX, UINT32_MAX};
  for (char letter = 'a'; letter <= 'z'; ++letter) report.versions.emplace(999, letter);
  report.warnings.assign(5, std::string(999, 'w'));
  EXPECT_LE(EncodeSiteReport(report).size(), 1536u);
  report.warnings.resize(30);
  EXPECT_THAT(EncodeSiteReport(report), HasSubstr("warning 26 more warnings"));
}

class FleetReading : public ::testing::Test {
 protected:
  void Plant(const std::string& site, const SiteReport& report, int64_t age = 0) {
    bucket_.objects[SiteReportName(site, ++token_)] = {EncodeSiteReport(report), *bucket_.now() - age};
  }
  absl::StatusOr<Fleet> Read() {
    return ReadFleet([this] { return std::make_unique<DatedBucket>(bucket_); }, 900);
  }
  std::vector<std::string> Rows() {
    const Fleet fleet = Read().value();
    std::vector<std::string> rows;
    rows.reserve(fleet.sites.size());
    for (const FleetSite& site : fleet.sites)
      rows.push_back(site.name + " " + std::string(SiteHealthName(site.health)));
    return rows;
  }

  const SiteReport healthy_{.health = SiteHealth::kHealthy};
  DatedObjects bucket_;
  uint64_t token_ = 0;
};

TEST_F(FleetReading, ListsTheWorstFirst) {
  Plant("a", healthy_, 900);
  Plant("b", {.health = SiteHealth::kNotHighlyAvailable});
  Plant("c", {.health = SiteHealth::kHealthy, .warnings = {"w"}});
  Plant("d", {.health = SiteHealth::kDegraded});
  Plant("e", {.health = SiteHealth::kSilent});  // no site may write that
  Plant("f", healthy_, 901);
  Plant("g", {.health = SiteHealth::kAlarm});
  Plant("h", {.health = SiteHealth::kNoQuorum});
  EXPECT_THAT(Rows(), ElementsAre("h no_quorum", "g alarm", "f silent", "e unknown", "d degraded", "c warning",
                                  "b not_ha", "a healthy"));
  EXPECT_EQ(CountNeedingPerson(Read().value()), 6u);
}

TEST_F(FleetReading, WhatCannotBeDatedOrReadIsNotGood) {
  EXPECT_TRUE(absl::IsNotFound(Read().status()));
  Plant("future", healthy_, -61);
  Plant("undated", healthy_, *bucket_.now());
  Plant("damaged", healthy_, 60);  // it must not stand in for the newer object
  Plant("damaged", {});
  EXPECT_THAT(Rows(), ElementsAre("damaged unknown", "future unknown", "undated unknown"));
  bucket_.now = [] { return std::nullopt; };
  EXPECT_THAT(Read().status().ToString(), HasSubstr("does not tell its time"));
}

TEST_F(FleetReading, ABackupAgesWhileItsSiteIsSilent) {
  Plant("a", {.health = SiteHealth::kHealthy, .backup_age_seconds = 5}, 1000);
  EXPECT_EQ(Read().value().sites[0].backup_age_seconds, 1005);
}

TEST_F(FleetReading, AMemberThatIsCutOffDoesNotHideItsWorkingCluster) {
  for (const char* site : {"cut-off", "lost"}) Plant(site, {.health = SiteHealth::kDegraded}, 100);
  Plant("cut-off", {.health = SiteHealth::kNoQuorum, .outage_seconds = 600});
  Plant("lost", {.health = SiteHealth::kNoQuorum, .outage_seconds = 600});
  Plant("lost", {.health = SiteHealth::kNoQuorum, .outage_seconds = 5}, 50);
  Plant("stale", {.health = SiteHealth::kDegraded}, 901);
  Plant("stale", {.health = SiteHealth::kNoQuorum, .outage_seconds = 6000}, 100);
  Plant("back", {.health = SiteHealth::kNoQuorum}, 10);
  Plant("back", healthy_);
  EXPECT_THAT(Rows(), ElementsAre("lost no_quorum", "stale no_quorum", "cut-off degraded", "back healthy"));
}

TEST_F(FleetReading, TwoClustersWithOneNameNeedAttention) {
  Plant("twins", healthy_);
  Plant("twins", {.cluster_id = 2, .health = SiteHealth::kHealthy}, 200);
  Plant("restored", healthy_);
  Plant("restored", {.cluster_id = 2, .health = SiteHealth::kHealthy}, 2000);
  EXPECT_THAT(Rows(), ElementsAre("twins warning", "restored healthy"));
}

TEST_F(FleetReading, AReportThatChangesItsNameAfterTheListIsFound) {
  Plant("a", {.health = SiteHealth::kDegraded});
  bucket_.before = [this](std::string_view method) {
    if (method != "get" || token_ > 1) return absl::OkStatus();
    bucket_.objects.clear();
    Plant("a", healthy_);
    return absl::OkStatus();
  };
  EXPECT_THAT(Rows(), ElementsAre("a healthy"));
}

TEST_F(FleetReading, AFloodOfObjectsSpoilsOnlyItsSite) {
  for (int i = 0; i < 10'000; ++i) Plant("b", healthy_);
  for (const char* site : {"a", "b-1", "ba"}) Plant(site, healthy_);
  int lists = 0;
  bucket_.before = [&lists](std::string_view method) { return lists += method == "list", absl::OkStatus(); };
  EXPECT_THAT(Rows(), ElementsAre("b unknown", "a healthy", "b-1 healthy", "ba healthy"));
  EXPECT_EQ(lists, 3);
}

TEST_F(FleetReading, AnOutageOfTheBucketEndsTheReads) {
  for (int i = 0; i < 2500; ++i) Plant("shop-" + std::to_string(i), healthy_);
  int gets = 0;
  bucket_.before = [&gets](std::string_view method) {
    return method == "get" && ++gets > 0 ? absl::UnavailableError("gone") : absl::OkStatus();
  };
  EXPECT_EQ(CountNeedingPerson(Read().value()), 2500u);
  EXPECT_LE(gets, 128);
}

TEST_F(FleetReading, EachFormEscapesTheTextsAndOmitsUnknownAges) {
  Plant("a",
        {.health = SiteHealth::kHealthy, .nodes = 3, .responding = 3, .versions = {"\"}\\"}, .warnings = {"<b>\""}},
        30);
  const Fleet fleet = Read().value();
  EXPECT_EQ(FleetText(fleet),
            "SITE  HEALTH   NODES   VERSIONS  BACKUP   SILENT\n"
            "a     warning  3 of 3  \"}\\       unknown  30s\n  - <b>\"\n1 of 1 site needs attention.\n");
  EXPECT_THAT(FleetJson(fleet),
              HasSubstr(R"(["\"}\\"],"backup_age_seconds":null,"silent_seconds":30,"warnings":["<b>\""])"));
  EXPECT_THAT(FleetPage(fleet), HasSubstr("<small>&lt;b&gt;&quot;</small>"));
  EXPECT_THAT(FleetMetrics(fleet),
              AllOf(HasSubstr(R"({site="a",version="\"}\\"} 1)"), Not(HasSubstr("backup_age_seconds{"))));
}

}  // namespace
}  // namespace regent::server
