// The objects of a witness in its bucket. They are not encrypted, because they hold only IDs and positions in the log. Numbers in
// names are hexadecimal, except N. All functions are pure.
//
//   name                       bytes
//   witness/ID/MEMBER          "regent check-in 1\n" TERM " " INDEX "\n"   the newest entry that the member knows to be applied
//   witness/ID/PACT/MEMBER-N   "regent bid 1\n"                            see race.h; never deleted
//   witness/test-NUMBER        a few bytes                                 see bucket_trial.h
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raft/types.h"

namespace regent::server {

inline constexpr size_t kWitnessObjectBytesMax = 200;

std::string WitnessFolder(uint32_t witness);  // with its last slash
std::string CheckInName(uint32_t witness, raft::NodeId member);
std::string BidName(uint32_t witness, uint64_t pact, raft::NodeId member, uint64_t number);
std::string TrialName(uint64_t number);

std::string EncodeCheckIn(raft::LogEnd applied);
std::optional<raft::LogEnd> ParseCheckIn(std::string_view bytes);  // nullopt: malformed

}  // namespace regent::server
