#include "server/base/config/former_options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/base/config/config_file.h"
#include "server/base/config/options.h"
#include "server/base/config/validate.h"
#include "tests/server/base/config/parse_flags.h"

namespace regent::server {
namespace {

TEST(FormerOptionsTest, WhatKubeadmWritesForEtcd35TakesEffectWithAWarning) {
  const std::vector<ParsedFlags> all = {
      Parse({"--experimental-initial-corrupt-check", "--experimental-watch-progress-notify-interval", "5s"}),
      Accepted(ParseFlags({}, {{"ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK", "true"},
                               {"ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL", "5s"}})),
      Accepted(ParseConfigText(
          "c.yml",
          "experimental-initial-corrupt-check: yes\nexperimental-watch-progress-notify-interval: 5000000000\n"))};
  for (const ParsedFlags& flags : all) {
    EXPECT_TRUE(flags.settings.feature_gates.enabled("InitialCorruptCheck"));
    EXPECT_EQ(flags.settings.watch_progress_notify_interval, std::chrono::seconds(5));
    EXPECT_THAT(flags.outdated,
                testing::UnorderedElementsAre(testing::EndsWith("is now the feature gate InitialCorruptCheck"),
                                              testing::EndsWith("is now called watch-progress-notify-interval")));
    EXPECT_THAT(flags.unknown_environment, testing::IsEmpty());
    EXPECT_THAT(flags.file_warnings, testing::IsEmpty());
  }
}

TEST(FormerOptionsTest, EachOneIsAcceptedAndHidesNoCurrentOne) {
  for (const FormerOption& former : FormerOptions()) {
    EXPECT_EQ(FindOption(former.name), nullptr) << former.name;
    const bool is_renamed = former.fate == FormerOption::Fate::kRenamed;
    const Option* const successor = FindOption(former.now);
    ASSERT_TRUE(!is_renamed || (successor != nullptr && IsSwitch(*successor) == former.is_switch)) << former.name;
    const bool is_time =
        former.name.ends_with("-time") || former.name.ends_with("-interval") || former.name.ends_with("-duration");
    const char* const value = former.is_switch ? "true" : !is_renamed ? "off" : is_time ? "7s" : "7";
    const ParsedFlags flags = Parse({"--" + std::string(former.name) + "=" + value});
    EXPECT_EQ(flags.outdated.size(), 1U) << former.name;
    EXPECT_EQ(flags.given.contains(former.now), is_renamed || former.name == "debug") << former.name;
    EXPECT_TRUE(ValidateSettings(flags).ok()) << former.name;
  }
}

TEST(FormerOptionsTest, TheCurrentNameWinsAndThenTheLastValue) {
  EXPECT_EQ(
      Parse({"--compaction-batch-limit=1", "--experimental-compaction-batch-limit=2"}).settings.compaction_batch_limit,
      1);
  EXPECT_EQ(Parse({"--experimental-compaction-batch-limit=1", "--experimental-compaction-batch-limit=2"})
                .settings.compaction_batch_limit,
            2);
  EXPECT_FALSE(Parse({"--experimental-initial-corrupt-check", "--feature-gates=InitialCorruptCheck=false"})
                   .settings.feature_gates.enabled("InitialCorruptCheck"));
  EXPECT_EQ(Parse({"--debug"}).settings.log_level, "debug");
  EXPECT_EQ(Parse({"--debug=false"}).settings.log_level, "info");
  EXPECT_EQ(Parse({"--debug", "--log-level=warn"}).settings.log_level, "warn");
}

TEST(FormerOptionsTest, ABadValueIsAnErrorOnlyOnTheCommandLine) {
  EXPECT_EQ(Refusal({"--proxy=on"}).message, "invalid value \"on\" for --proxy: Regent has no proxy mode");
  EXPECT_THAT(Refusal({"--discovery=https://discovery.example/x"}).message, testing::HasSubstr("--initial-cluster"));
  EXPECT_EQ(Refusal({"--experimental-corrupt-check-time=soon"}).exit_code, UsageError::kUsage);
  EXPECT_EQ(Refusal({"--experimental-corrupt-check-time"}).message,
            "flag needs an argument: -experimental-corrupt-check-time");
  for (const ParsedFlags& flags : {Accepted(ParseFlags({}, {{"ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME", "soon"}})),
                                   Accepted(ParseConfigText("c.yml", "experimental-corrupt-check-time: {a: 1}"))}) {
    EXPECT_EQ(flags.settings.corrupt_check_time.count(), 0);
    EXPECT_THAT(flags.outdated, testing::ElementsAre(testing::StartsWith("ignored the invalid value")));
  }
}

TEST(FormerOptionsTest, TheDefaultsOfEtcd34AreAccepted) {
  const ParsedFlags flags = Parse({"--logger=capnslog", "--discovery-fallback=proxy", "--v2-deprecation=not-yet"});
  EXPECT_EQ(flags.outdated.size(), 3U);
  EXPECT_TRUE(ValidateSettings(flags).ok());
  const ParsedFlags file =
      Accepted(ParseConfigText("c.yml", "logger: capnslog\nproxy: off\nlog-output: [stdout]\ndiscovery:\n"));
  EXPECT_TRUE(ValidateSettings(file).ok());
  EXPECT_THAT(file.settings.log_outputs, testing::ElementsAre("stdout"));
}

}  // namespace
}  // namespace regent::server
