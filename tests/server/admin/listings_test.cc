// `regent get`, `regent token list`, `regent witness status`, and the units of `regent set`.
#include <gmock/gmock.h>

#include <gtest/gtest.h>
#include <sstream>

#include "server/admin/describe_witness.h"
#include "server/admin/listing_endpoints.h"
#include "server/admin/setting_values.h"
#include "tests/server/admin/endpoints_fixture.h"

namespace regent::server {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class ListingsTest : public ControlEndpointsTest {
 protected:
  ListingsTest() { listings_.AddTo(routes_); }

  ClusterView view_{.healing = true};
  ListingEndpoints listings_{control_, *loop_, [this] { return std::make_shared<const ClusterView>(view_); },
                             [] { return static_cast<double>(kNow); }};
};

TEST_F(ListingsTest, TheSettingsHaveTheFormThatSetAccepts) {
  view_.settings = storage::DecodeSettings(
      {{"voters", "5"}, {"standbys", "2"}, {"archive-interval", "90s"}, {"zone/1002", "b"}, {"own-zone/1001", "a"}});
  EXPECT_EQ(
      Get("/get"),
      "0 "
      "voters=5\nstandbys=2\nhealing=on\nevent-guard=off\nexpect-backups=off\narchive-interval=90s\narchive-keep=30d\n"
      "archive-rate=0\narchive-metered=off\narchive-proxy=\nn2 zone=b\n");
  for (const auto& [name, value] : SettingsInEffect(view_.settings, view_.healing))
    EXPECT_TRUE(storage::CheckOperatorSetting({.name = name, .value = value}).ok()) << name;
  EXPECT_EQ(Get("/get?name=voters"), "0 5\n");
  EXPECT_THAT(Get("/get?format=json"), AllOf(StartsWith(R"(0 {"voters":"5",)"), HasSubstr(R"("zones":{"n2":"b"}})")));
  EXPECT_THAT(Get("/get?name=voter"), StartsWith("3 there is no setting \"voter\"; the settings are voters, "));
  EXPECT_THAT(Get("/get?name=flet"), ::testing::EndsWith("name, fleet and upgrade\n"));
}

// A new setting must not be forgotten. The error for an unknown name lists all that operators can set.
TEST_F(ListingsTest, EverySettingOfTheClusterIsListed) {
  view_.settings.standbys = 3;
  const std::string listed = Get("/get"), error(storage::CheckOperatorSetting({.name = "none"}).message());
  std::istringstream names(error.substr(error.find(" are ") + 4));
  int count = 0;
  for (std::string name; std::getline(names, name, ',');) {
    if (name.ends_with("/ID")) continue;
    EXPECT_THAT(listed, HasSubstr(name.substr(1) + "="));
    ++count;
  }
  EXPECT_GE(count, 10);
}

TEST_F(ListingsTest, AnAnswerThatMayBeOutdatedIsNoSuccess) {
  control_.status = NoQuorum();
  for (const char* path : {"/get", "/token/list"})
    EXPECT_THAT(Get(path), AllOf(StartsWith("1 "), HasSubstr("no quorum, so the answer may be outdated")));
  EXPECT_THAT(Get("/get?format=json"), StartsWith("1 {"));
  control_.status = ThreeNodes();
  control_.status.lacks_data = true;
  EXPECT_THAT(Get("/get"), StartsWith("1 this node has not copied the cluster's data yet"));
}

TEST_F(ListingsTest, OnlyValidTokensAreListed) {
  EXPECT_EQ(Get("/token/list?format=json"), "0 []\n");
  const std::string hash(32, 'h');
  view_.admissions = {{.hash = hash, .expires = kNow + 60},
                      {.hash = std::string(32, 'a'), .expires = kNow + 1, .uses = 2},
                      {.hash = hash, .expires = kNow},
                      {.hash = hash, .expires = kNow + 60, .uses = 0},
                      {.hash = hash, .expires = kNow + 60, .revoked = true},
                      {.kind = api::AdmissionKind::kKey, .hash = hash, .expires = kNow + 60}};
  EXPECT_EQ(Get("/token/list"),
            "0 ID        EXPIRES               USES LEFT\n"
            "61616161  2026-01-01T12:04:55Z  2\n"
            "68686868  2026-01-01T12:05:54Z  any\n");
  EXPECT_THAT(Get("/token/list?format=json"), HasSubstr(R"({"id":"68686868","expires":1767269154,"uses":0}])"));
}

TEST_F(ListingsTest, SettingsAndTokensAcceptUnits) {
  for (const char* setting :
       {"archive-interval=1m30s", "archive-keep=1d12h", "archive-rate=1MiB", "archive-rate=2MB/s"})
    EXPECT_THAT(Post("/set?" + std::string(setting)), StartsWith("0 ")) << setting;
  EXPECT_THAT(Post("/token?ttl=30d"), StartsWith("0 "));
  EXPECT_THAT(control_.changes,
              ::testing::ElementsAre("archive-interval=90s", "archive-keep=36h", "archive-rate=1048576",
                                     "archive-rate=2000000", "token 2592000 0"));
  EXPECT_THAT(Post("/set?archive-interval=1h30m"), StartsWith("3 the setting archive-interval cannot be \"1h30m\""));
  // These must not become 0, which would mean no limit.
  for (const char* rate : {"0.5B", "0.0001K"})
    EXPECT_THAT(Post("/set?archive-rate=" + std::string(rate)), StartsWith("3 "));
}

TEST(WitnessStatusTest, IsGoodOnlyIfTheWitnessWorksOrIsNotNeeded) {
  ClusterStatus status = Cluster(1, {Voter(1), Voter(2)});
  EXPECT_FALSE(WitnessStatusPart(status).is_good);
  status.witness = {.to = "s3://w"};
  EXPECT_TRUE(WitnessStatusPart(status).is_good);
  EXPECT_EQ(WitnessStatusPart(status).text, "Witness: s3://w, in use: either machine may fail\n");
  status.failure_tolerance = 0;
  status.witness->problems[0x1002] = "connection refused";
  EXPECT_FALSE(WitnessStatusPart(status).is_good);
  EXPECT_THAT(WitnessStatusPart(status).warnings.at(0).text, HasSubstr("n2 has trouble"));
}

}  // namespace
}  // namespace regent::server
