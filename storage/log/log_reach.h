// Detects that Raft's log has lost data that was already synced. If a faulty disk truncates a segment file, or loses
// the newest segment, the rest looks like a shorter log that is intact, and the member would silently forget entries
// that it has acknowledged. So each segment stores its *reach*: a high-water mark, which is a lower bound of what was
// durable in the segment. Recovery compares the reach with what it finds.
//
//   reach := at 0   magic       u32   "Rch1"      At offset 512 of the segment, in a sector of its own. The last
//            at 4   checksum    u32               character of the magic is the format's number. The checksum is the
//            at 8   end         u64               CRC-32C of the segment's seed and bytes [8,32).
//            at 16  file_bytes  u64
//            at 24  continued   u64   0 or 1
//
// The writer overwrites the reach from time to time, only with facts that are already durable, and the sync of the next
// batch covers that write. So every version of the reach is true. A reach that is missing or torn proves nothing, and
// is not damage. Versions of Regent that do not know the reach leave it true, because a segment only grows until its
// header is rewritten.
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
  uint64_t file_bytes = 0;  // the file durably had this size
  bool continued = false;   // the next segment durably existed
};

// `seed` is the random number in the segment's header with which all its checksums start (log_format.h). Does not sync.
// On a full disk it returns OK and records nothing.
[[nodiscard]] absl::Status WriteReach(File& segment, uint64_t seed, const SegmentReach& reach);

// All zero if the segment has no valid reach.
absl::StatusOr<SegmentReach> ReadReach(File& segment, uint64_t seed);

// What recovery found in the newest segment.
struct FoundEnd {
  uint64_t end = 0;         // the offset at which the last valid batch ends
  uint64_t torn_bytes = 0;  // the size of an incomplete batch after `end`
  uint64_t file_bytes = 0;
};

// Returns a description of what the log has lost, or nullopt if `reach` proves no loss. Losing only the zeroes after
// the last batch is harmless.
std::optional<std::string> FindLostEnd(const SegmentReach& reach, const FoundEnd& found);

}  // namespace regent::storage
