// The names and the contents of the objects in a *witness*, the bucket that breaks the tie between two voters
// (witness.h). There are three kinds of objects:
//   * A *check-in* records the newest log entry that a member knows to be applied, so that a member whose disk went
//     back in time notices what it lacks (check_in.h).
//   * A *bid* is a member's attempt, in round N, to win a tie-break (race.h). PACT is a random number from the
//     configuration of the two voters, which keeps the bids of different tie-breaks apart.
//   * A test object shows whether the bucket is consistent (bucket_trial.h).
//
//   name                             bytes
//   witness/ID/MEMBER-check-ins/AGE  "regent check-in 2\n" TERM " " INDEX " " NUMBER "\n"   a check-in
//   witness/ID/MEMBER                "regent check-in 1\n" TERM " " INDEX "\n"              one without a number
//   witness/ID/PACT/MEMBER-N         "regent bid 1\n"                                       a bid; never deleted
//   witness/test-RANDOM              a few bytes                                            a test object
//
// Some buckets keep at most 1,000 versions of an object, and then refuse to replace it. So each member numbers its
// check-ins from 1, and only 100 consecutive numbers share a name. AGE is ffffffff minus NUMBER / 100, which puts the
// newest name first in a list. Check-ins without a number are those of earlier releases.
//
// ID is the witness's ID, and MEMBER a member's ID. Numbers in names are hexadecimal, except N. The objects are not
// encrypted, because they hold only IDs and positions in the log. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raft/types.h"

namespace regent::server {

inline constexpr size_t kWitnessObjectBytesMax = 200;

inline constexpr uint64_t kCheckInsPerName = 100;

struct CheckInRecord {
  raft::LogEnd applied;
  uint64_t number = 0;  // 0: none
  bool operator==(const CheckInRecord&) const = default;
};

std::string WitnessFolder(uint32_t witness);                       // "witness/ID/"
std::string CheckInFolder(uint32_t witness, raft::NodeId member);  // "witness/ID/MEMBER-check-ins/"
std::string CheckInName(uint32_t witness, raft::NodeId member, uint64_t number);
// The multiple of 100 with which the numbers under `name` begin; nullopt: no numbered check-in has this name.
std::optional<uint64_t> ParseCheckInName(std::string_view name);
std::string BidName(uint32_t witness, uint64_t pact, raft::NodeId member, uint64_t number);
std::string TrialName(uint64_t number);  // the name of a test object

std::string EncodeCheckIn(const CheckInRecord& record);
std::optional<CheckInRecord> ParseCheckIn(std::string_view bytes);  // nullopt: malformed

}  // namespace regent::server
