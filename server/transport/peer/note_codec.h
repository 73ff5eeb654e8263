// The encoding of notes between members (server/transport/messages/peer_note.h), the payload of kNote frames, in version 1 of the
// protocol.
//
//   note              kind:b body                 b is one byte, v a varint, s a zigzag varint of a signed number
//   forwarded writes  1: count:v (bytes:v data)*
//   write refused     2: sequence:v code:b bytes:v text          the gRPC code and the text of the error
//   lease question    3: number:v kind:b lease:s
//   lease answer      4: number:v outcome:b ttl:s granted_ttl:s count:v (bytes:v data)*
//   snapshot offer    5: number:v term:v index:v entry_term:v configuration_index:v bytes:v configuration
//                        count:v (bytes:v name size:v)*
//                        the configuration is encoded as in the data of a log entry
//   snapshot fetch    6: number:v file:v offset:v
//   snapshot piece    7: number:v file:v offset:v bytes:v data
//   snapshot end      8: number:v installed:b
//   member report     9: leader:v last_term:v last_index:v applied:v step:v has_space:b stopping:b
//                        step is in microseconds; only members that read command format 2 know this note and the next
//                        ones
//   stop request      10: number:v
//   stop answer       11: number:v yes:b
//   hash question     12: number:v revision:s compacted:s
//   hash answer       13: number:v outcome:b hash:v compacted:s revision:s
//   detailed report   14: as 9, then applied_term:v applied_index:v receiver_applied:v receiver_conflicts:b outdated:b
//                        count:v (silent:v)* quota:s data:v free:v repairs:v bytes:v version bytes:v problem
//                        only members that read command format 3 know this note and the next one
//   copy request      15: term:v index:v bytes:v problem
//   report with offer 16: as 14, then disk:v memory:v cpu_pressure:b io_pressure:b memory_pressure:b may_be_spare:b
//                        only members that read command format 5 know this note
//   report with copies 17: as 16, then count:v (from:v to:v bytes:v total:v bytes_per_second:v is_repair:b)+
//                        only members that read command format 9 know this note
//   offer to lead     18:                         only members that read command format 11 know this note
//   report with progress 19: as 17, where count may be 0, then ailment:b store_wait:v uptime:v leases_max:v count:v unreached:v* padding:t
//                        in microseconds and seconds; only members that read command format 13 know this note
//   report with witness 20: as 19, then id:v has_checked_in:b count:v partner:v* spent_pact:v has_lost:b is_leaving:b holds_up:b problem:t
//                        only members that read command format 14 know this note and the next ones
//   bucket probe      21: number:v kind:b access:t object:v bytes:t
//   probe answer      22: number:v has_failed:b text:t
//   report with fingerprint 23: as 19, then term:v crc:v receiver_differs:b has_witness:b, and if so the rest of 20
//                        only members that read command format 15 know this note
//
// Example: a write with the sequence number 300 was refused with Unavailable, "no": 02 ac 02 0e 02 6e 6f
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/transport/messages/peer_note.h"

namespace regent::server {

void AppendNote(std::string& out, const PeerNote& note);

// InvalidArgument: the payload is malformed. Allocates at most a small multiple of the payload's size.
absl::StatusOr<PeerNote> DecodeNote(std::string_view payload);

}  // namespace regent::server
