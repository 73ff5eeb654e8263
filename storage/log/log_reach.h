// The reach of a segment: a lower bound of what was durable in it. A segment that lost its end, and a log that lost its
// newest segment, look like a shorter log that is intact. The reach reveals them.
//
//   reach := at 0   magic       u32   "Rch1"      At offset 512 of the segment, in a sector of its own. The last
//            at 4   checksum    u32               character of the magic is the format's number. The checksum is the
//            at 8   end         u64               CRC-32C of the segment's seed and bytes [8,32).
//            at 16  file_bytes  u64
//            at 24  continued   u64   0 or 1
//
// The writer overwrites it from time to time, with facts that are durable already, and the next batch's sync covers it.
// So every version of it is true. A reach that is missing or torn proves nothing and is no damage. Programs that do not
// know it leave it true, because a segment only grows until its header is rewritten.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "storage/disk/files.h"

namespace regent::storage {

// The recorded end follows the log in steps of this size. Each step costs the write of one more page.
inline constexpr uint64_t kReachStepBytes = 64 << 10;

struct SegmentReach {
  uint64_t end = 0;         // the batches before this offset were durable
  uint64_t file_bytes = 0;  // so was this size of the file
  bool continued = false;   // so was the next segment
};

// Does not sync. On a full disk it returns OK and records nothing.
[[nodiscard]] absl::Status WriteReach(File& segment, uint64_t seed, const SegmentReach& reach);

// All zero if the segment has no valid reach.
absl::StatusOr<SegmentReach> ReadReach(File& segment, uint64_t seed);

// What recovery found in the newest segment.
struct FoundEnd {
  uint64_t end = 0;         // of the last valid batch
  uint64_t torn_bytes = 0;  // of an incomplete batch after it
  uint64_t file_bytes = 0;
};

// Describes what the log has lost; nullopt if `reach` proves no loss. Losing only zeroes after the log is harmless.
std::optional<std::string> FindLostEnd(const SegmentReach& reach, const FoundEnd& found);

}  // namespace regent::storage
