// The bytes of the witness's formats are frozen.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/contract/limits.h"
#include "api/contract/request_text.h"
#include "raft/configuration.h"
#include "server/base/bucket/place_bytes.h"
#include "server/healing/witness/objects.h"
#include "server/transport/peer/note_codec.h"
#include "storage/cluster/cluster_settings.h"
#include "storage/cluster/witness_record.h"

namespace regent::server {
namespace {

using namespace std::string_literals;

TEST(WitnessFormatsTest, Objects) {
  EXPECT_EQ(CheckInName(0xab, {0x12}, 0), "witness/000000ab/0000000000000012");
  EXPECT_EQ(CheckInName(0xab, {0x12}, 99), "witness/000000ab/0000000000000012-check-ins/ffffffff");
  EXPECT_EQ(CheckInName(0xab, {0x12}, 205), "witness/000000ab/0000000000000012-check-ins/fffffffd");
  EXPECT_EQ(ParseCheckInName(CheckInName(0xab, {0x12}, 205)), 200U);
  EXPECT_EQ(ParseCheckInName(CheckInName(0xab, {0x12}, 0)), std::nullopt);
  EXPECT_EQ(BidName(0xab, 0xab00000007, {0x12}, 10), "witness/000000ab/000000ab00000007/0000000000000012-10");
  for (const auto& [record, bytes] : {std::pair{CheckInRecord{{{3}, {41}}, 0}, "regent check-in 1\n3 41\n"},
                                      {CheckInRecord{{{3}, {41}}, 205}, "regent check-in 2\n3 41 205\n"}}) {
    EXPECT_EQ(EncodeCheckIn(record), bytes);
    EXPECT_EQ(ParseCheckIn(bytes), record);
  }
  for (const char* wrong : {"", "regent check-in 1\n", "regent check-in 1\n3 4", "regent check-in 2\n3 41\n",
                            "regent check-in 1\n-3 41\n", "regent check-in 1\n18446744073709551615 1\n", "<html>",
                            "regent check-in 1\n3 41 5\n", "regent check-in 2\n3 41 0\n"}) {
    EXPECT_FALSE(ParseCheckIn(wrong).has_value()) << wrong;
  }
}

TEST(WitnessFormatsTest, RecordAndPlace) {
  const BucketPlace place{"t", "e", "r", "i", "secret", "", "c", "p"};
  EXPECT_EQ(EncodePlace(place), "\1t\1e\1r\1i\6secret\0\1c\1p"s);
  EXPECT_EQ(DecodePlace(EncodePlace(place)), place);
  const storage::WitnessRecord record{.id = 300, .to = "t", .access = "secret"};
  const api::SettingRequest setting{api::kWitnessSetting, storage::EncodeWitnessRecord(record)};
  EXPECT_EQ(setting.value, "\1\xac\2\1t\6secret");
  EXPECT_EQ(storage::ParseWitnessRecord(setting.value), record);
  EXPECT_TRUE(record.Decides(record.NewPact(UINT64_MAX)));
  EXPECT_FALSE(record.Decides(0));
  EXPECT_EQ(storage::FormatOfSetting(setting.name), 14);
  EXPECT_TRUE(storage::CheckSetting(setting).ok());
  EXPECT_FALSE(storage::CheckSetting({setting.name, "on"}).ok());
  EXPECT_FALSE(storage::CheckOperatorSetting(setting).ok());
  EXPECT_THAT(api::ProposalText(setting, 1), ::testing::Not(::testing::HasSubstr("secret")));
}

TEST(WitnessFormatsTest, ConfigurationWithPact) {
  const raft::ConfigurationEntry entry{{.voters = {{1}, {2}}, .pact = 7}, "x"};
  const std::string bytes = "\2\2\0\0\0\0\0\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0x"s;
  EXPECT_EQ(raft::Encode(entry), bytes);
  EXPECT_EQ(raft::DecodeConfigurationEntry(bytes), entry);
  EXPECT_FALSE(raft::DecodeConfigurationEntry(bytes.substr(0, bytes.size() - 2)).has_value());
  EXPECT_FALSE(raft::IsValid({.voters = {{1}}, .pact = 7}));
  EXPECT_FALSE(raft::IsValid({.voters = {{1}, {2}}, .outgoing_voters = {{1}, {3}}, .pact = 7}));
}

TEST(WitnessFormatsTest, Notes) {
  const ReportWitness witness{9, true, {{4}}, 5, false, true, false, "p"};
  const MemberReport report{.details = ReportDetails{.witness = witness}};
  const std::vector<std::pair<PeerNote, std::string>> notes = {
      {report, "\x09\1\1\4\5\0\1\0\1p"s},
      {BucketProbe{1, BucketProbe::Kind::kPut, "z", 2, "y"}, "\x15\1\1\1z\2\1y"},
      {ProbeAnswer{1, true, "no"}, "\x16\1\1\2no"}};
  for (const auto& [note, end] : notes) {
    std::string bytes;
    AppendNote(bytes, note, /*readable=*/18);
    EXPECT_TRUE(bytes.ends_with(end));
    EXPECT_EQ(DecodeNote(bytes).value(), note);
    for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(DecodeNote(bytes.substr(0, size)).ok());
  }
}

}  // namespace
}  // namespace regent::server
