// The encoding of notes between members (server/transport/messages/peer_note.h), the payload of kNote frames.
//
// Forwarded writes and the pieces of snapshots have the kinds 1 and 7. All other notes are protobuf messages, of kind 24.
// The previous release does not know that kind, so it gets and sends the remaining kinds. They are frozen: add new fields
// only to the messages.
//
//   note              kind:b body                 b is one byte, v a varint, s a zigzag varint of a signed number
//   forwarded writes  1: count:v (bytes:v data)*
//   write refused     2: sequence:v code:b bytes:v text          the gRPC code and the text of the error
//   lease question    3: number:v kind:b lease:s
//   lease answer      4: number:v outcome:b ttl:s granted_ttl:s 0:b
//   snapshot offer    5: number:v term:v index:v entry_term:v configuration_index:v bytes:v configuration
//                        count:v (bytes:v name size:v)*
//                        the configuration is encoded as in the data of a log entry
//   snapshot fetch    6: number:v file:v offset:v
//   snapshot piece    7: number:v file:v offset:v bytes:v data
//   snapshot end      8: number:v installed:b
//   stop request      10: number:v
//   stop answer       11: number:v yes:b
//   hash question     12: number:v revision:s compacted:s
//   hash answer       13: number:v outcome:b hash:v compacted:s revision:s
//   copy request      15: term:v index:v bytes:v problem
//   offer to lead     18:
//   report            19: leader:v last_term:v last_index:v applied:v step:v has_space:b stopping:b
//                        applied_term:v applied_index:v receiver_applied:v receiver_conflicts:b outdated:b
//                        count:v (silent:v)* quota:s data:v free:v repairs:v bytes:v version bytes:v problem
//                        disk:v memory:v cpu_pressure:b io_pressure:b memory_pressure:b may_be_spare:b
//                        count:v (from:v to:v bytes:v total:v bytes_per_second:v is_repair:b)*
//                        ailment:b store_wait:v uptime:v leases_max:v count:v unreached:v* padding:t
//                        step and store_wait are in microseconds, and uptime is in seconds
//   report with witness 20: as 19, then id:v has_checked_in:b count:v partner:v* spent_pact:v has_lost:b is_leaving:b holds_up:b problem:t
//   bucket probe      21: number:v kind:b access:t object:v bytes:t
//   probe answer      22: number:v has_failed:b text:t
//   report with fingerprint 23: as 19, then term:v crc:v receiver_differs:b has_witness:b, and if so the rest of 20
//   message           24: a Note of api/contract/proto/peer.proto (note_schema.h)
//
// Example: a write with the sequence number 300 was refused with Unavailable, "no": 02 ac 02 0e 02 6e 6f
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/transport/messages/peer_note.h"

namespace regent::server {

inline constexpr uint64_t kNoteTimeMax = uint64_t{1} << 40;  // microseconds

// `readable`: the newest command format that the receiver reads.
void AppendNote(std::string& out, const PeerNote& note, uint8_t readable);

// InvalidArgument: the payload is malformed. Unimplemented: a later release has added this kind of note. Allocates at
// most a multiple of the payload's size.
absl::StatusOr<PeerNote> DecodeNote(std::string_view payload);

}  // namespace regent::server
