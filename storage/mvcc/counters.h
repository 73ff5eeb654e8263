// The state machine's counters. They are stored in one row, which every batch that completes an entry writes, so a
// crash restores them together with the rows that they describe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace regent::storage {

struct Counters {
  uint64_t applied_index = 0;
  uint64_t applied_term = 0;
  int64_t revision = 1;       // a fresh store starts at 1; never derived from rows
  int64_t compacted = -1;     // -1: never compacted
  int64_t size = 0;           // logical bytes: live versions, and history above the compacted revision
  int64_t dead = 0;           // running sum of the superseded bytes, over all events
  int64_t dead_released = 0;  // the part of `dead` that compactions have subtracted from `size`
  uint64_t digest = 0;        // chained over the logical operations of all entries
};

// row = format:1 (1), then the fields above in this order as varints; compacted is stored as compacted + 1.
std::string EncodeCounters(const Counters& counters);
std::optional<Counters> ParseCounters(std::string_view row);  // nullopt: malformed
Counters DecodeCounters(std::string_view row);                // CHECK-fails on a malformed row: the disk is broken

// Adds `bytes` to a 64-bit digest. The result is the same on every machine. It does not resist deliberate collisions.
uint64_t ChainDigest(uint64_t digest, std::string_view bytes);
uint64_t ChainDigest(uint64_t digest, uint64_t number);

}  // namespace regent::storage
