#include "server/base/config/duration.h"

#include <gtest/gtest.h>

#include "api/contract/duration_text.h"
#include "server/base/config/byte_size.h"

namespace regent::server {
namespace {

using std::chrono::nanoseconds;

TEST(DurationTest, ReadsGoDurations) {
  EXPECT_EQ(*ParseDuration("300ms"), nanoseconds(300'000'000));
  EXPECT_EQ(*ParseDuration("1h30m"), nanoseconds(std::chrono::minutes(90)));
  EXPECT_EQ(*ParseDuration("1.5s"), nanoseconds(1'500'000'000));
  EXPECT_EQ(*ParseDuration(".5s"), nanoseconds(500'000'000));
  EXPECT_EQ(*ParseDuration("1.000000001s"), nanoseconds(1'000'000'001));
  EXPECT_EQ(*ParseDuration("9223372036854775807ns"), nanoseconds(INT64_MAX));
  EXPECT_EQ(*ParseDuration("0"), nanoseconds(0));
  EXPECT_EQ(*ParseDuration("-2s"), nanoseconds(-2'000'000'000));
}

TEST(DurationTest, RefusesWhatIsNone) {
  for (const char* text : {"", "5", "s", "5x", "1..5s", "5s5", "99999999999999999h", "9223372036854775808ns",
                           "9223372036s9999999999ns", ".s", "-"}) {
    EXPECT_FALSE(ParseDuration(text).ok()) << text;
  }
}

TEST(DurationTest, OnlyRegentsOwnDurationsHaveDays) {
  EXPECT_EQ(*ParseOwnDuration("30d"), nanoseconds(std::chrono::hours(30 * 24)));
  EXPECT_EQ(*ParseOwnDuration("1.5d30m"), nanoseconds(std::chrono::minutes(36 * 60 + 30)));
  EXPECT_EQ(*ParseOwnDuration("12h1d"), nanoseconds(std::chrono::hours(36)));
  EXPECT_EQ(*ParseOwnDuration("-1d1h2d"), nanoseconds(std::chrono::hours(-73)));
  EXPECT_FALSE(ParseOwnDuration("d").ok());
  EXPECT_FALSE(ParseOwnDuration("200000d").ok());
  EXPECT_FALSE(ParseDuration("1d").ok());
}

TEST(ByteSizeTest, ReadsTheUnitsOfKubernetes) {
  const std::pair<const char*, uint64_t> sizes[] = {{"0", 0},
                                                    {"0x10", 16},
                                                    {"18446744073709551615", UINT64_MAX},
                                                    {"7B", 7},
                                                    {"1.005kB", 1005},
                                                    {"1K", 1000},
                                                    {"512Mi", 512 << 20},
                                                    {"512mib", 512 << 20},
                                                    {"1.5 GB", 1'500'000'000},
                                                    {"2TiB", uint64_t{2} << 40}};
  for (const auto& [text, bytes] : sizes) EXPECT_EQ(ParseByteSize(text).value_or(1), bytes) << text;
  for (const char* text : {"", "GiB", "1.5", "-1G", "1..5G", "1iB", "1GG", "1G ", "1e3K", "infK", "99999999T", "1PiB"})
    EXPECT_FALSE(ParseByteSize(text).ok()) << text;
}

TEST(DurationTest, WritesWhatItReads) {
  for (const char* text :
       {"0s", "5s", "2h0m0s", "1m30s", "100ms", "15ns", "62.614µs", "1.434741ms", "1.5s", "1h0m0.25s", "-1s"}) {
    EXPECT_EQ(api::DurationText(*ParseDuration(text)), text);
  }
}

}  // namespace
}  // namespace regent::server
