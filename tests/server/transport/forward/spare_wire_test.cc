#include "server/transport/forward/spare_wire.h"

#include <gtest/gtest.h>

#include "api/contract/errors.h"
#include "tests/api/fakes.h"

namespace regent::server {
namespace {

TEST(SpareWire, AClientPassesOnItsTraceButNoLimitForTheResponse) {
  using Pairs = decltype(ForwardedCaller::metadata);
  api::FakeCall call;
  const auto forwarded = [&call] { return DecodeCaller(EncodeCaller(&call)).value_or(ForwardedCaller()).metadata; };
  call.metadata = {{"traceparent", "t"}, {"regent-response-bytes-max", "1"}};
  EXPECT_EQ(forwarded(), (Pairs{{"traceparent", "t"}}));
  const ForwardedCaller named = DecodeCaller(EncodeCaller(nullptr, {7, 8}, 2)).value_or(ForwardedCaller());
  EXPECT_EQ(named.metadata, (Pairs{{"regent-response-bytes-max", "2"}}));
  EXPECT_TRUE(named.write_name.id == 7 && named.write_name.born == 8);
  EXPECT_FALSE(DecodeCaller("MAE=").has_value()) << "the question of an early build must not run as a write";
}

TEST(SpareWire, AReportAndItsAnswerKeepTheirFields) {
  const SpareReport report{7, "1.0", "z\xff", {"https://a:1"}, {1, 2, 3, 4, 5}, true};
  EXPECT_EQ(DecodeSpareReport(EncodeSpareReport(report)), report);
  EXPECT_EQ(DecodeSpareReport(EncodeSpareReport({.version = std::string(9000, 'v')})), std::nullopt);
  EXPECT_EQ(DecodeSpareReport("\xff"), std::nullopt);
  const SpareAnswer answer{.is_member = true,
                           .zone = "z",
                           .serves = true,
                           .members = {{1, "n", "z", "key", {"u"}}},
                           .terms = {{}},
                           .failure_tolerance = 2,
                           .healing = true,
                           .has_auth = true,
                           .is_downgraded = true,
                           .alarms = {{1, api::AlarmType::kCorrupt}, {2, api::AlarmType::kNoSpace}}};
  const SpareAnswer decoded = DecodeSpareAnswer(EncodeSpareAnswer(answer)).value_or(SpareAnswer());
  EXPECT_EQ(decoded.members, answer.members);
  EXPECT_EQ(decoded.alarms, answer.alarms);
  EXPECT_EQ(EncodeSpareAnswer(decoded), EncodeSpareAnswer(answer));
}

// The bytes are a part of the protocol between versions.
TEST(SpareWire, TheEncodingIsFixed) {
  const std::string bytes = "\x1a\x01z\x28\x01\x40\x02\x50\x01\x68\x05";
  const SpareReport report{
      .zone = "z", .capacity = {.disk_bytes = 1, .io_pressure = 2}, .has_former_data = true, .command_format = 5};
  EXPECT_EQ(DecodeSpareReport(bytes), report);
  EXPECT_EQ(EncodeSpareReport(report), bytes);
  EXPECT_EQ(EncodeSpareAnswer({.is_member = true, .serves = true, .members = {{.key = "k"}}}),
            "\x08\x01\x18\x01\x22\x03\x22\x01k");
}

TEST(SpareWire, OnlyErrorsOfTheMemberReachTheClient) {
  for (const absl::Status& error :
       {api::ErrNoLeader(), api::ErrElectionNoLeader(), api::ErrCanceled(), absl::OkStatus()}) {
    EXPECT_EQ(StatusForClient(MarkAsMembers(error)), error);
  }
  EXPECT_EQ(StatusForClient(api::ErrResponseDropped()), api::ErrResponseDropped());
  for (const absl::Status& error :
       {absl::UnknownError("Stream removed"), absl::CancelledError(""), absl::UnavailableError("no connection")}) {
    EXPECT_EQ(StatusForClient(error), api::ErrTimeoutDueToConnectionLost());
  }
}

}  // namespace
}  // namespace regent::server
