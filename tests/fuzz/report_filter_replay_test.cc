// The filter of `regent report` with known lines, and its fuzz target with changed ones.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <random>
#include <string>

#include "server/admin/report_filter.h"
#include "tests/fuzz/mutate_text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr auto kLines = std::to_array<std::string_view>({
    R"({"caller":"kept","msg":"a","new-field":"SECRET","error":{"a":["SECRET"]},"count":1})",
    R"({"caller":"a","msg":"via http://SECRET:a@/SECRET@kept:1"})",
    R"({"caller":"a","msg":"invalid \"a\"SECRET\" kept"})",
    R"({"caller":"a","msg":"kept:2380/SECRET7890123456789012345678901234567890123456789012345678901234"})",
    R"({"caller":"a","msg":"Check failed: kept == b (SECRET vs. b) "})",
    R"({"caller":"kept","msg":"failed to verify flags","error":"SECRET"})",
    R"({"caller":"kept","msg":"ignored a part of the configuration file","reason":"SECRET"})",
    R"({"caller":"kept","msg":"open -----BEGIN PRIVATE KEY-----\nSECRET"})",
    "2026-01-02T03:04:05.678901Z\tinfo\ta.cc:1\ta\t{\"request content\": \"SECRET\", \"time spent\": \"kept\"}",
    "SECRET\nregent.service: Failed with result 'kept'.",
});

TEST(ReportFilter, LogLinesLoseTheirSecretsAndKeepTheRest) {
  for (const std::string_view line : kLines)
    EXPECT_THAT(server::FilterLog(line), AllOf(HasSubstr("kept"), Not(HasSubstr("SECRET"))));
}

TEST(ReportFilter, SettingsLoseTheirSecretsAndKeepTheRest) {
  server::Settings settings;
  settings.join = settings.initial_cluster_token = settings.auth_token = "SECRET";
  settings.initial_cluster = "a=http://user:SECRET@kept:1";
  settings.key_file = "-----BEGIN PRIVATE KEY-----\nSECRET";
  EXPECT_THAT(server::FilterSettings(settings),
              AllOf(HasSubstr("kept"), HasSubstr("join=(hidden)\n"), Not(HasSubstr("SECRET"))));
}

TEST(ReportFilter, DeepNestingIsHidden) {
  const std::string deep = std::string(500'000, '[') + std::string(500'000, ']');
  EXPECT_EQ(server::FilterLog(R"({"caller":"a","msg":)" + deep + "}"), "{\"caller\":\"a\",\"msg\":\"(hidden)\"}\n");
}

TEST(ReportFilter, ChangedLinesBecomeJsonWithoutSecrets) {
  constexpr auto kTokens =
      std::to_array<std::string_view>({"\"", "\\\"", "\\", "://", "@", "\t", "\n", "[", "null", "\\u0000"});
  std::mt19937_64 random(1);
  for (size_t i = 0; i < 20'000; ++i) {
    const std::string input = Mutate(std::string(kLines[i % kLines.size()]), {kLines, kTokens}, random);
    ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
  }
}

}  // namespace
}  // namespace regent::testing
