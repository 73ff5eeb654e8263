// The encoding of Raft messages, the payload of kRaftMessage frames, in version 1 of the protocol.
//
//   message          kind:b term:v body           b is one byte, v a varint (seven bits per byte, low bits first)
//   append request    1: prev_index:v prev_term:v commit:v count:v entry*
//     entry              term:v type:b bytes:v data     the index follows from prev_index
//   append accepted   2: match:v
//   append rejected   3: rejected:v hint_index:v hint_term:v
//   heartbeat         4: commit:v context:v
//   heartbeat reply   5: context:v
//   vote request      6: last_index:v last_term:v transfer:b
//   vote reply        7: granted:b
//   pre-vote request  8: campaign_term:v last_index:v last_term:v
//   pre-vote reply    9: campaign_term:v granted:b
//   read request     10: round:v
//   read reply       11: round:v index:v
//   timeout now      12:
//
// The sender and the receiver are known from the connection and are not part of the message, so a member cannot send in
// another member's name. There is no encoding of InstallSnapshot: the receiver creates that message itself when it has
// received a complete snapshot.
//
// Example: a heartbeat in term 7 with commit index 300 and context 1: 04 07 ac 02 01
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "raft/message.h"

namespace regent::server {

// The highest term and index that a member accepts from others. Members count both up from 1, so a higher number is
// corrupt. Adopting the term 2^64 - 1 would leave no term for the next election; with this limit, 2^62 elections are
// possible above any term that members have reached.
inline constexpr uint64_t kPositionMax = uint64_t{1} << 62;

// Appends the encoded message. REQUIRES: `message` is not an InstallSnapshot.
void AppendMessage(std::string& out, const raft::Message& message);

// InvalidArgument: the payload is malformed; the message names the problem. Allocates at most a small multiple of the
// payload's size.
absl::StatusOr<raft::Message> DecodeMessage(std::string_view payload, raft::NodeId from, raft::NodeId to);

}  // namespace regent::server
