// The newest entry that each member is known to have applied (server/healing/history/history_guard.h). The values are lower bounds,
// so a file that is missing or damaged counts as empty. It is overwritten in place: with 20 members or fewer, that is one
// sector and one sync.
//
//   file   := "Apl1" count:u32 member* checksum:u32      little-endian; the CRC-32C of all bytes before it
//   member := id:u64 term:u64 index:u64
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disk/files.h"

namespace regent::storage {

struct AppliedEntry {
  uint64_t member = 0, term = 0, index = 0;
  bool operator==(const AppliedEntry&) const = default;
};

std::string EncodeApplied(const std::vector<AppliedEntry>& entries);
std::vector<AppliedEntry> ParseApplied(std::string_view bytes);  // ignores bytes after the checksum

std::vector<AppliedEntry> ReadAppliedFile(Files& files, const std::string& path);
// Durable on return. Writes nothing if the file has these entries.
absl::Status WriteAppliedFile(Files& files, const std::string& path, const std::vector<AppliedEntry>& entries);

}  // namespace regent::storage
