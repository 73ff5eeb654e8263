// The names and the contents of the objects in a *witness*, the bucket that breaks the tie between two voters
// (witness.h). There are three kinds of objects:
//   * A *check-in* records the newest log entry that a member knows to be applied, so that a member whose disk went
//     back in time notices what it lacks (check_in.h).
//   * A *bid* is a member's attempt, in round N, to win a tie-break (race.h). PACT is a random number from the
//     configuration of the two voters, which keeps the bids of different tie-breaks apart.
//   * A test object shows whether the bucket is consistent (bucket_trial.h).
//
//   name                       bytes
//   witness/ID/MEMBER          "regent check-in 1\n" TERM " " INDEX "\n"   a check-in
//   witness/ID/PACT/MEMBER-N   "regent bid 1\n"                            a bid; never deleted
//   witness/test-NUMBER        a few bytes                                 a test object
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

std::string WitnessFolder(uint32_t witness);  // "witness/ID/"
std::string CheckInName(uint32_t witness, raft::NodeId member);
std::string BidName(uint32_t witness, uint64_t pact, raft::NodeId member, uint64_t number);
std::string TrialName(uint64_t number);  // the name of a test object

std::string EncodeCheckIn(raft::LogEnd applied);
std::optional<raft::LogEnd> ParseCheckIn(std::string_view bytes);  // nullopt: malformed

}  // namespace regent::server
