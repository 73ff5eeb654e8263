#include "storage/log/log_reach.h"

#include <string_view>

#include "api/contract/status_macros.h"
#include "storage/disk/crc32c.h"
#include "storage/disk/formats.h"
#include "storage/disk/log_bytes.h"
#include "storage/log/log_format.h"

namespace regent::storage {
namespace {

constexpr size_t kReachBytes = 32;

uint32_t ReachChecksum(std::string bytes, uint64_t seed) {
  PutU64(bytes.data(), seed);
  return Crc32c(bytes);
}

}  // namespace

absl::Status WriteReach(File& segment, uint64_t seed, const SegmentReach& reach) {
  std::string bytes(kReachMagic);
  bytes.resize(kReachBytes);
  PutU64(bytes.data() + 8, reach.end);
  PutU64(bytes.data() + 16, reach.file_bytes);
  PutU64(bytes.data() + 24, reach.continued ? 1 : 0);
  PutU32(bytes.data() + 4, ReachChecksum(bytes, seed));
  const absl::Status written = segment.WriteAt(kSectorBytes, bytes);
  return absl::IsResourceExhausted(written) ? absl::OkStatus() : written;
}

absl::StatusOr<SegmentReach> ReadReach(File& segment, uint64_t seed) {
  std::string bytes(kReachBytes, '\0');
  REGENT_RETURN_IF_ERROR(segment.ReadAt(kSectorBytes, bytes.data(), bytes.size()).status());
  if (!bytes.starts_with(kReachMagic) || GetU32(bytes.data() + 4) != ReachChecksum(bytes, seed)) return SegmentReach{};
  return SegmentReach{.end = GetU64(bytes.data() + 8),
                      .file_bytes = GetU64(bytes.data() + 16),
                      .continued = GetU64(bytes.data() + 24) != 0};
}

std::optional<std::string> FindLostEnd(const SegmentReach& reach, const FoundEnd& found) {
  if (reach.continued) return "the segment after this one is missing";
  const bool fills_file = found.end + found.torn_bytes + kSectorBytes > found.file_bytes;
  if (fills_file && found.file_bytes < reach.file_bytes) {
    return "the file was cut from at least " + std::to_string(reach.file_bytes) + " to " +
           std::to_string(found.file_bytes) + " bytes";
  }
  if (found.end < reach.end) return "the log ends there, but it was synced up to offset " + std::to_string(reach.end);
  return std::nullopt;
}

}  // namespace regent::storage
