// The file in which a member remembers the newest log entry that each member is known to have applied. An applied entry
// is committed, so the member refuses to vote for a candidate whose log ends earlier. That protects committed writes if
// some disks are reset to older images (server/healing/history/history_guard.h).
//
// The values are only lower bounds, so a missing or damaged file safely counts as empty. The file is overwritten in
// place: with 20 members or fewer, that takes one sector and one sync.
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

// The member with the ID `member` has applied the entry with this term and index.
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
