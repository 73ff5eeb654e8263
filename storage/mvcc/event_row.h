// The value of an event row. The row's key is 'e' revision sub; the value says what happened there.
//
//   value       = kind:1 dead_before:v [predecessor] key
//   predecessor = back:v sub:v weight:v        (for updates and deletes: the live version that the event replaced; back
//                                               is the distance from this revision to that version's revision)
//
// v is a varint. dead_before is the running sum, in bytes as the quota counts them, of what all earlier events have
// superseded. A create supersedes nothing, an update its predecessor, a delete its predecessor and its own tombstone.
//
// The number of live keys changes only with creates (+1) and deletes (-1).
//
// Example: revision 5 updates "a", whose version of revision 3 (sub 0) weighs 80 bytes. Nothing was superseded before:
//   01 00  02 00 50  61.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/engine/keys.h"

namespace regent::storage {

enum class EventKind : uint8_t { kCreate = 0, kUpdate = 1, kDelete = 2 };

struct EventRecord {
  EventKind kind = EventKind::kCreate;
  int64_t dead_before = 0;
  Position predecessor;            // kUpdate, kDelete
  int64_t predecessor_weight = 0;  // kUpdate, kDelete
  std::string_view key;
};

std::string EncodeEventRecord(Position position, const EventRecord& record);
// `key` in the result points into `value`. nullopt: malformed.
std::optional<EventRecord> ParseEventRecord(Position position, std::string_view value);
// CHECK-fails on a malformed value: the disk is broken.
EventRecord DecodeEventRecord(Position position, std::string_view value);

}  // namespace regent::storage
