// The encoding of Raft messages and notes: every kind survives a round trip, and truncated or modified input gives an
// error or a harmless message.
#include "server/transport/peer/message_codec.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <set>
#include <string>

#include "server/transport/peer/note_codec.h"
#include "storage/disk/formats.h"
#include "tests/server/transport/peer/random_message.h"

namespace regent::server {
namespace {

using raft::NodeId;
using regent::testing::RandomMessages;
using ::testing::HasSubstr;

std::string Encode(const raft::Message& message) {
  std::string bytes;
  AppendMessage(bytes, message);
  return bytes;
}

TEST(MessageCodecTest, TheWorkedExampleOfTheHeader) {
  const raft::Message heartbeat{
      .from = {1}, .to = {2}, .term = {7}, .body = raft::Heartbeat{.commit = {300}, .context = 1}};
  EXPECT_EQ(Encode(heartbeat), "\x04\x07\xac\x02\x01");
}

TEST(MessageCodecTest, MessagesOfEveryKindRoundTrip) {
  RandomMessages messages(1);
  std::set<size_t> kinds;
  for (int i = 0; i < 5000; ++i) {
    const raft::Message message = messages.Next({7}, {9});
    kinds.insert(message.body.index());
    const absl::StatusOr<raft::Message> back = DecodeMessage(Encode(message), {7}, {9});
    ASSERT_TRUE(back.ok()) << back.status();
    EXPECT_EQ(*back, message);
  }
  EXPECT_EQ(kinds.size(), static_cast<size_t>(regent::testing::kMessageKinds));
}

TEST(MessageCodecTest, TruncatedAndOverlongMessagesAreRefused) {
  RandomMessages messages(2);
  for (int kind = 0; kind < regent::testing::kMessageKinds; ++kind) {
    const std::string bytes = Encode({.from = {1}, .to = {2}, .term = {1000}, .body = messages.Body(kind)});
    for (size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_FALSE(DecodeMessage(std::string_view(bytes).substr(0, size), {1}, {2}).ok()) << kind << " " << size;
    }
    EXPECT_FALSE(DecodeMessage(bytes + '\0', {1}, {2}).ok()) << kind;
  }
}

TEST(MessageCodecTest, ChangedBytesNeverCrash) {
  RandomMessages messages(3);
  std::mt19937_64 random(3);
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes = Encode(messages.Next({1}, {2})).substr(0, 4000);
    for (int changes = 1 + static_cast<int>(random() % 4); changes > 0; --changes) {
      bytes[random() % bytes.size()] = static_cast<char>(random());
    }
    const absl::StatusOr<raft::Message> message = DecodeMessage(bytes, {1}, {2});
    if (!message.ok()) continue;
    EXPECT_EQ(*DecodeMessage(Encode(*message), {1}, {2}), *message);
  }
}

std::string Encode(const PeerNote& note, uint8_t readable) {
  std::string bytes;
  AppendNote(bytes, note, readable);
  return bytes;
}

void ExpectRoundTrip(const PeerNote& note) {
  for (const uint8_t readable : {storage::kPreviousFormat, storage::kCommandFormatNewest}) {
    const std::string bytes = Encode(note, readable);
    const absl::StatusOr<PeerNote> back = DecodeNote(bytes);
    ASSERT_TRUE(back.ok()) << back.status();
    EXPECT_EQ(*back, note);
    for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(DecodeNote(bytes.substr(0, size)).ok()) << size;
    EXPECT_FALSE(DecodeNote(bytes + 'x').ok());
  }
}

TEST(NoteCodecTest, AMessageMayHaveUnknownFieldsAndKinds) {
  const std::string bytes = Encode(StopRequest{.number = 5}, storage::kCommandFormatNewest);
  EXPECT_EQ(bytes, "\x18\x40\x05");
  const std::string field_100 = "\xa0\x06\x01";
  EXPECT_EQ(DecodeNote(bytes + field_100).value(), PeerNote(StopRequest{.number = 5}));
  EXPECT_EQ(DecodeNote("\x18" + field_100).status().code(), absl::StatusCode::kUnimplemented);
}

TEST(NoteCodecTest, TheLargestOfferFitsButAMessageOfEightMebibytesDoesNot) {
  const SnapshotOffer offer{.facts = {.configuration = {.configuration = {.voters = {{1}}}}},
                            .files = {storage::kSnapshotFilesMax, {.name = "1234567890.blob", .bytes = UINT32_MAX}}};
  EXPECT_TRUE(DecodeNote(Encode(offer, storage::kCommandFormatNewest)).value() == PeerNote(offer));
  const std::string mebibyte_in_field_100 = "\xa2\x06\x80\x80\x40" + std::string(1 << 20, 'x');
  std::string bytes = Encode(StopRequest{.number = 5}, storage::kCommandFormatNewest);
  for (int mebibytes = 1; mebibytes <= 8; ++mebibytes)
    EXPECT_EQ(DecodeNote(bytes += mebibyte_in_field_100).ok(), mebibytes < 8) << mebibytes;
}

TEST(NoteCodecTest, ValuesOutOfTheirRangeAreRefusedInBothEncodings) {
  const PeerNote notes[] = {WriteRefused{.sequence = 1, .why = absl::OkStatus()},
                            LeaseQuestion{.kind = static_cast<LeaseQuestion::Kind>(2)},
                            HashAnswer{.outcome = static_cast<HashAnswer::Outcome>(3)},
                            MemberReport{.last_index = {kPositionMax + 1}},
                            MemberReport{.step = std::chrono::microseconds(-1)},
                            MemberReport{.details = {.capacity = {.cpu_pressure = 101}}},
                            MemberReport{.details = {.copies = {{.bytes = 2, .total_bytes = 1}}}},
                            MemberReport{.details = {.progress = {.ailment = static_cast<Ailment>(5)}}}};
  for (const PeerNote& note : notes) {
    for (const uint8_t readable : {storage::kPreviousFormat, storage::kCommandFormatNewest})
      EXPECT_EQ(DecodeNote(Encode(note, readable)).status().code(), absl::StatusCode::kInvalidArgument) << note.index();
  }
}

TEST(NoteCodecTest, NotesRoundTripAndAnythingElseIsRefused) {
  const PeerNote notes[] = {
      ForwardedWrites{},
      ForwardedWrites{.commands = {"a", "", std::string(300, 'b')}},
      WriteRefused{.sequence = 300, .why = absl::UnavailableError("no")},
      WriteRefused{.sequence = UINT64_MAX, .why = absl::UnauthenticatedError("")},
      LeaseQuestion{.number = 1, .kind = LeaseQuestion::Kind::kTimeToLive, .lease = {INT64_MIN}},
      LeaseAnswer{.number = 9, .ttl = -1, .granted_ttl = INT64_MAX},
      LeaseAnswer{.number = 9, .outcome = LeaseAnswer::Outcome::kStopped},
      SnapshotOffer{.number = 4,
                    .term = {3},
                    .facts = {.index = {100},
                              .term = {2},
                              .configuration = {.index = {7}, .configuration = {.voters = {{1}, {2}}}}},
                    .files = {{"CURRENT", 16}, {"a.sst", 1 << 30}}},
      SnapshotFetch{.number = 4, .file = 1, .offset = 77},
      SnapshotPiece{.number = 4, .file = 1, .offset = 77, .bytes = "bytes"},
      SnapshotEnd{.number = 4, .installed = true},
      MemberReport{},
      MemberReport{
          .leader = {1}, .last_term = {2}, .last_index = {300}, .applied = {299}, .step = std::chrono::milliseconds(7)},
      MemberReport{.last_index = {1}, .has_space = false, .stopping = true},
      MemberReport{.details = {.progress = {Ailment::kCutOff,
                                            std::chrono::seconds(2),
                                            std::chrono::seconds(3),
                                            4,
                                            {{5}, {6}},
                                            "padding"}}},
      MemberReport{.details = {.capacity = {1 << 30, 300, 100, 2, 3}, .may_be_spare = true}},
      MemberReport{.details = {.copies = {{1, UINT64_MAX, 300, 400, 5, true}, {}}}},
      MemberReport{.details = {.witness = ReportWitness{9, true, {{4}}, 5, false, true, false, "p"}}},
      MemberReport{.details = {.witness = ReportWitness{.has_lost = true, .holds_up_clients = true}}},
      BucketProbe{1, BucketProbe::Kind::kPut, "z", 2, "y"},
      ProbeAnswer{1, true, "no"},
      MemberReport{.details = ReportDetails{.applied = {{2}, {300}},
                                            .receiver_applied = {7},
                                            .receiver_conflicts = true,
                                            .outdated = true,
                                            .silent = {{2}, {UINT64_MAX}},
                                            .quota_bytes = 1 << 30,
                                            .data_bytes = 5,
                                            .free_bytes = 6,
                                            .repairs = 3,
                                            .version = "1.2",
                                            .problem = "bad"}},
      CopyRequest{{{2}, {300}}, "a table is missing"},
      StopRequest{.number = ~uint64_t{0}},
      StopAnswer{.number = 300, .yes = true},
      StopAnswer{},
      OfferToLead{},
      HashQuestion{.number = 300, .revision = INT64_MAX, .compacted = 7},
      HashAnswer{.number = 300, .hash = UINT32_MAX, .compacted = 7, .revision = INT64_MAX},
      HashAnswer{.outcome = HashAnswer::Outcome::kFailed}};
  for (const PeerNote& note : notes) ExpectRoundTrip(note);
  EXPECT_EQ(Encode(notes[2], storage::kPreviousFormat), "\x02\xac\x02\x0e\x02no");
}

TEST(NoteCodecTest, AReportHasAFingerprintAWitnessOrBoth) {
  ReportDetails details;
  details.fingerprint = {{300}, UINT32_MAX};
  ExpectRoundTrip(MemberReport{.details = details});
  details.receiver_differs = true;
  details.witness = ReportWitness{.id = 7, .problem = "bad"};
  ExpectRoundTrip(MemberReport{.details = details});
  details.fingerprint.reset();
  details.receiver_differs = false;
  ExpectRoundTrip(MemberReport{.details = details});
}

TEST(NoteCodecTest, ChangedBytesNeverCrash) {
  std::mt19937_64 random(5);
  for (int i = 0; i < 20'000; ++i) {
    std::string bytes(1 + random() % 40, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random() % 2 == 0 ? random() : random() % 5);
    const absl::StatusOr<PeerNote> note = DecodeNote(bytes);
    if (!note.ok()) continue;
    EXPECT_EQ(*DecodeNote(Encode(*note, bytes[0] == 24 ? storage::kCommandFormatNewest : 0)), *note);
  }
}

// Adopting a term of 2^64 - 1 would leave no term for the next election.
TEST(MessageCodecTest, ImpossibleTermsAndIndicesAreRefused) {
  const uint64_t absurd[] = {kPositionMax + 1, uint64_t{1} << 63, UINT64_MAX};
  for (const uint64_t number : absurd) {
    const raft::Message messages[] = {
        {.term = {number}, .body = raft::Heartbeat{}},
        {.term = {number}, .body = raft::TimeoutNow{}},
        {.term = {1}, .body = raft::Heartbeat{.commit = {number}}},
        {.term = {1}, .body = raft::AppendAccepted{.match = {number}}},
        {.term = {1}, .body = raft::VoteRequest{.last_term = {number}}},
        {.term = {1}, .body = raft::PreVoteRequest{.campaign_term = {number}}},
        {.term = {1}, .body = raft::AppendRequest{.prev_index = {number}}},
        {.term = {1}, .body = raft::AppendRequest{.entries = {{.index = {1}, .term = {number}}}}}};
    for (const raft::Message& message : messages) {
      EXPECT_THAT(std::string(DecodeMessage(Encode(message), {1}, {2}).status().message()),
                  HasSubstr("impossible term or index " + std::to_string(number)));
    }
    for (int field = 0; field <= 4; ++field) {
      SnapshotOffer offer{.facts = {.configuration = {.configuration = {.voters = {{1}}}}}};
      if (field == 1) offer.term = {number};
      if (field == 2) offer.facts.index = {number};
      if (field == 3) offer.facts.term = {number};
      if (field == 4) offer.facts.configuration.index = {number};
      for (const uint8_t readable : {storage::kPreviousFormat, storage::kCommandFormatNewest})
        EXPECT_EQ(DecodeNote(Encode(offer, readable)).ok(), field == 0) << field;
    }
  }
}

TEST(MessageCodecTest, ErrorsSayWhatIsWrong) {
  EXPECT_THAT(std::string(DecodeMessage("\x63\x01", {1}, {2}).status().message()), HasSubstr("unknown kind 99"));
  const std::string append("\x01\x07\x05\x06\x05\x01\x07\x09\x00", 9);
  EXPECT_THAT(std::string(DecodeMessage(append, {1}, {2}).status().message()), HasSubstr("unknown type 9"));
}

}  // namespace
}  // namespace regent::server
