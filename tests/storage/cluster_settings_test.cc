// The checks and formats of settings are a part of the command format. The expected answers here are those of released
// programs, and must not change.
#include "storage/cluster/cluster_settings.h"

#include <ranges>
#include <set>
#include <string>
#include <vector>

#include "api/contract/limits.h"
#include "api/contract/request_text.h"
#include "gtest/gtest.h"
#include "storage/cluster/archived_settings.h"
#include "storage/cluster/witness_record.h"
#include "storage/disk/crc32c.h"
#include "storage/state/command.h"

namespace regent::storage {
namespace {

struct FrozenSetting {
  std::string name;
  int format = 0;
  bool is_for_operators = false;
  std::set<std::string> accepted;  // among TriedValues()
  std::string must_be;             // the end of the refusal; empty: the refusal says that there is no such setting
};

std::set<std::string> TriedLabels() {
  return {"",
          "0",
          "1",
          "2",
          "3",
          "4",
          "5",
          "6",
          "7",
          "8",
          "9",
          "10",
          "11",
          "12",
          "13",
          "00",
          "03",
          "3x",
          "1.0",
          "on",
          "off",
          "relieved",
          "3.6.0",
          "3.5.0",
          "ON",
          "a.b_c-D",
          "9223372036854775807",
          "9223372036854775808",
          "18446744073709551619",
          std::string(63, 'a')};
}

std::set<std::string> TriedValues() {
  std::set<std::string> values = TriedLabels();
  values.insert({"-1", "+3", " 3", "3 ", "on ", "-a", "a.", "a b", "a/b", std::string(64, 'a')});
  return values;
}

std::vector<FrozenSetting> FrozenSettings() {
  const std::string label =
      "a Kubernetes label value: at most 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends";
  const std::set<std::string> standbys = {"", "0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12"};
  const std::set<std::string> quotas = {"1", "2", "3",  "4",  "5",  "6",  "7",
                                        "8", "9", "10", "11", "12", "13", "9223372036854775807"};
  const std::set<std::string> removal = {""}, mark{std::string(), "on"}, on_or_off = {"", "on", "off"};
  return {{"voters", 2, true, {"", "1", "3", "5", "7"}, "1, 3, 5 or 7"},
          {"standbys", 5, true, standbys, "a number from 0 to 12"},
          {"healing", 2, true, on_or_off, "on or off"},
          {"drained/a2", 2, true, mark, "on, or empty to end the drain"},
          {"zone/a2", 2, true, TriedLabels(), label},
          {"event-guard", 9, true, on_or_off, "on or off"},
          {"expect-backups", 6, true, on_or_off, "on or off"},
          {"archive-metered", 7, true, on_or_off, "on or off"},
          {"backup-dir/a2", 6, false, mark, "on"},
          {"own-zone/a2", 2, false, TriedLabels(), label},
          {"node-zone/ffffffffffffffff", 2, false, TriedLabels(), label},
          {"strained/1", 5, false, mark, "on"},
          {"downgrade", 4, false, {std::string(), "3.6.0"}, "3.6.0"},
          {"quota", 3, false, quotas},
          {"incident/a2", 3, false, removal},
          {"incident/", 3, false, removal},
          {"retired/a2", 3, false, removal},
          {"retired/no ID", 3, false, removal},
          {"spare/a2", 3},
          {"automatic-alarm", 3},
          {"terms", 3},
          {"revisions-raised", 3},
          {"", 2},
          {"zone", 2},
          {"voters/a2", 2},
          {"standbys2", 2},
          {"Healing", 2}};
}

absl::Status UnknownSettingError(const std::string& name) {
  return absl::InvalidArgumentError(
      "there is no setting \"" + name +
      "\"; the settings are voters, standbys, healing, drained/ID, zone/ID, expect-backups, "
      "archive-interval, archive-keep, archive-rate, archive-metered, archive-proxy, event-guard");
}

absl::Status FrozenAnswer(const FrozenSetting& setting, const std::string& value) {
  if (setting.accepted.contains(value)) return absl::OkStatus();
  if (setting.must_be.empty()) return UnknownSettingError(setting.name);
  return absl::InvalidArgumentError("the setting " + setting.name + " cannot be \"" + value + "\": it must be " +
                                    setting.must_be);
}

TEST(SettingRules, EveryNameAndValueGetsItsFrozenAnswer) {
  for (const FrozenSetting& setting : FrozenSettings()) {
    for (const std::string& value : TriedValues()) {
      SCOPED_TRACE(setting.name + "=" + value);
      const absl::Status answer = FrozenAnswer(setting, value);
      EXPECT_EQ(CheckSetting({setting.name, value}), answer);
      EXPECT_EQ(CheckOperatorSetting({setting.name, value}),
                setting.is_for_operators ? answer : UnknownSettingError(setting.name));
    }
  }
}

TEST(SettingRules, TheSettingOfANodeNeedsItsIdEvenForARemoval) {
  for (const std::string kind : {"drained/", "zone/", "backup-dir/", "own-zone/", "node-zone/", "strained/"}) {
    for (const char* id : {"", "0", "01", "A2", "x", "11111111111111111"}) {
      std::string text = "the setting \"";
      text.append(kind).append(id).append("\" must name a member: ").append(kind);
      text.append("ID, with the ID that etcdctl member list prints");
      EXPECT_EQ(CheckSetting({kind + id, ""}), absl::InvalidArgumentError(text));
    }
  }
}

TEST(SettingRules, EveryNameHasItsFrozenFormatAndACallerNeedsFormatFour) {
  for (const FrozenSetting& setting : FrozenSettings()) {
    Command command{.body = api::SettingRequest{setting.name, "on"}};
    EXPECT_EQ(int{FormatOf(EncodeCommand(command))}, setting.format) << setting.name;
    command.caller.revision = 1;
    EXPECT_EQ(int{FormatOf(EncodeCommand(command))}, setting.format < 4 ? 4 : setting.format) << setting.name;
  }
}

TEST(SettingRules, TextSettingsOfAnyNameHaveFrozenLimits) {
  for (const auto& [name, bytes_max] : {std::pair{"text/of-a-later-version", 4096}, {"secret/a", 1 << 20}}) {
    EXPECT_EQ(int{FormatOf(EncodeCommand({.body = api::SettingRequest{name, "on"}}))}, 18);
    EXPECT_TRUE(CheckSetting({name, std::string(bytes_max, '\0')}).ok());
    EXPECT_FALSE(CheckSetting({name, std::string(bytes_max + 1, 'x')}).ok());
    EXPECT_FALSE(CheckOperatorSetting({name, "on"}).ok());
  }
  for (const std::string& name : std::vector<std::string>{"text/", "text/a/b", "text/" + std::string(64, 'a')})
    EXPECT_FALSE(CheckSetting({name, "on"}).ok()) << name;
  EXPECT_EQ(api::ShownValue({kFleetAccessSetting, "key"}), "(hidden)");
  EXPECT_EQ(DecodeSettings({{kNameSetting, "shop-17"}}).name, "shop-17");
  EXPECT_EQ(DecodeSettings({{kNameSetting, "<b>"}}).name, "");
  EXPECT_EQ(ChecksumOfSettings(ArchivedSettings({{"healing", "on"}, {kFleetAccessSetting, "key"}}, {}, 18)), 0u);
  EXPECT_EQ(ChecksumOfSettings(ArchivedSettings({{"text/a", "b"}}, {}, 18)), Crc32c("\6text/a\1b"));
}

TEST(SettingRules, FromFormat19TheArchiveNamesTheMembersAndTheWitnessWithoutItsCredentials) {
  const SettingMap rows = {
      {api::kWitnessSetting, EncodeWitnessRecord({.id = 1, .to = "s3://b/w", .access = "secret"})}};
  const std::vector<api::Member> members = {{.name = "n 1", .peer_urls = {"https://a:1", "https://b:2"}}};
  EXPECT_EQ(ArchivedSettings(rows, members, 18), SettingMap());
  const SettingMap archived = ArchivedSettings(rows, members, 19);
  EXPECT_EQ(archived,
            (SettingMap{{"text/expect-witness", "s3://b/w"}, {"text/members", "https://a:1,https://b:2 n 1\n"}}));
  EXPECT_EQ(ArchivedMembers(archived), members);
  const std::vector<api::Member> many(15, {.name = std::string(1000, 'n'), .peer_urls = {"https://a:1"}});
  EXPECT_EQ(ArchivedMembers(ArchivedSettings({}, many, 19)).size(), 4u);
}

TEST(SettingRules, OnlyTheNewestTimelinesAreKept) {
  std::vector<uint64_t> known;
  for (uint64_t timeline = 1; timeline <= 300; ++timeline) {
    const api::SettingRequest setting = TimelinesSetting(known, timeline);
    ASSERT_TRUE(CheckSetting(setting).ok());
    known = DecodeSettings({{setting.name, setting.value}}).timelines;
  }
  EXPECT_EQ(known, std::ranges::to<std::vector<uint64_t>>(std::views::iota(201u, 301u)));
}

TEST(SettingRules, TheSettingsOfTheArchiveHaveFrozenLimits) {
  const auto expect = [](const char* name, bool is_valid, std::initializer_list<const char*> values) {
    EXPECT_EQ(FormatOfSetting(name), 7);
    for (const char* value : values)
      EXPECT_EQ(CheckOperatorSetting({name, value}).ok(), is_valid) << name << "=" << value;
  };
  expect("archive-interval", true, {"", "1s", "3600s", "60m", "1h"});
  expect("archive-interval", false, {"0s", "60", "s", "3601s", "1d", "-1s", "01s", "500ms", "1.5m"});
  expect("archive-keep", true, {"1s", "36h", "3650d", "315360000s"});
  expect("archive-keep", false, {"0d", "30", "3651d", "999999999d", "18446744073709551617s"});
  expect("archive-rate", true, {"0", "1000", "10000000000"});
  expect("archive-rate", false, {"999", "10000000001", "1M", "-1"});
  expect("archive-proxy", true, {"http://proxy.example:3128", "http://[::1]:1/"});
  expect("archive-proxy", false,
         {"proxy:1", "http://proxy", "http://:1", "https://p:1", "http://p:65536", "http://u:p@p:1"});
  EXPECT_EQ(CheckSetting({"archive-proxy", "http://u:hidden@p:1"}).ToString().find("hidden"), std::string::npos);

  const ArchiveSettings set =
      DecodeSettings({{"archive-interval", "5m"}, {"archive-keep", "2d"}, {"archive-rate", "8000"}}).archive;
  EXPECT_EQ(set.interval_seconds, 300);
  EXPECT_EQ(set.keep_seconds, 172'800);
  EXPECT_EQ(set.bytes_per_second, 8000u);
}

TEST(SettingRules, WithoutRowsEverySettingHasItsDefault) {
  const ClusterSettings settings = DecodeSettings({});
  EXPECT_EQ(settings.voters, 3u);
  EXPECT_EQ(settings.standbys, std::nullopt);
  EXPECT_EQ(settings.healing, std::nullopt);
  EXPECT_EQ(settings.expects_backups, std::nullopt);
  EXPECT_FALSE(settings.is_downgraded);
  EXPECT_EQ(settings.Of(1).zone(), "");
}

TEST(SettingRules, EverySettingReachesItsField) {
  const ClusterSettings settings = DecodeSettings({{"voters", "5"},
                                                   {"standbys", "0"},
                                                   {"healing", "off"},
                                                   {"expect-backups", "on"},
                                                   {"downgrade", "3.6.0"},
                                                   {"drained/a2", "on"},
                                                   {"strained/a2", "on"},
                                                   {"strained/3", "relieved"},
                                                   {"backup-dir/3", "on"},
                                                   {"retired/4", "9 6b n4"}});
  EXPECT_EQ(settings.voters, 5u);
  EXPECT_EQ(settings.standbys, size_t{0});
  EXPECT_EQ(settings.healing, false);
  EXPECT_EQ(settings.expects_backups, true);
  EXPECT_TRUE(settings.is_downgraded);
  EXPECT_EQ(settings.nodes.size(), 2u);
  const NodeSettings first = settings.Of(0xa2), second = settings.Of(3);
  EXPECT_TRUE(first.drained && first.strained && !first.relieved && !first.has_backup_dir);
  EXPECT_TRUE(!second.drained && second.strained && second.relieved && second.has_backup_dir);
}

TEST(SettingRules, TheOperatorsZoneComesFirstThenTheNodesOwnThenThatOfKubernetes) {
  SettingMap rows = {{"zone/1", "a"}, {"own-zone/1", "b"}, {"node-zone/1", "c"}};
  EXPECT_EQ(DecodeSettings(rows).Of(1).zone(), "a");
  rows.erase("zone/1");
  EXPECT_EQ(DecodeSettings(rows).Of(1).zone(), "b");
  rows.erase("own-zone/1");
  EXPECT_EQ(DecodeSettings(rows).Of(1).zone(), "c");
}

}  // namespace
}  // namespace regent::storage
