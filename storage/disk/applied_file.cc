#include "storage/disk/applied_file.h"

#include <memory>

#include "api/contract/status_macros.h"
#include "storage/disk/crc32c.h"
#include "storage/disk/formats.h"
#include "storage/disk/log_bytes.h"

namespace regent::storage {
namespace {

constexpr size_t kAppliedHeaderBytes = 8, kAppliedEntryBytes = 24, kAppliedChecksumBytes = 4;
constexpr size_t kAppliedBytesMax = 16 << 10;

}  // namespace

std::string EncodeApplied(const std::vector<AppliedEntry>& entries) {
  const size_t checked = kAppliedHeaderBytes + entries.size() * kAppliedEntryBytes;
  std::string bytes(kAppliedMagic);
  bytes.resize(checked + kAppliedChecksumBytes);
  PutU32(bytes.data() + kAppliedMagic.size(), static_cast<uint32_t>(entries.size()));
  char* at = bytes.data() + kAppliedHeaderBytes;
  for (const AppliedEntry& entry : entries) {
    for (const uint64_t number : {entry.member, entry.term, entry.index}) {
      PutU64(at, number);
      at += sizeof number;
    }
  }
  PutU32(at, Crc32c(std::string_view(bytes).substr(0, checked)));
  return bytes;
}

std::vector<AppliedEntry> ParseApplied(std::string_view bytes) {
  if (bytes.size() < kAppliedHeaderBytes || !bytes.starts_with(kAppliedMagic)) return {};
  const uint64_t checked = kAppliedHeaderBytes + uint64_t{GetU32(&bytes[kAppliedMagic.size()])} * kAppliedEntryBytes;
  if (bytes.size() < checked + kAppliedChecksumBytes || GetU32(&bytes[checked]) != Crc32c(bytes.substr(0, checked)))
    return {};
  std::vector<AppliedEntry> entries;
  for (size_t at = kAppliedHeaderBytes; at < checked; at += kAppliedEntryBytes) {
    entries.push_back({GetU64(&bytes[at]), GetU64(&bytes[at + 8]), GetU64(&bytes[at + 16])});
  }
  return entries;
}

std::vector<AppliedEntry> ReadAppliedFile(Files& files, const std::string& path) {
  const absl::StatusOr<std::unique_ptr<File>> file = files.Open(path, OpenMode::kExisting);
  if (!file.ok()) return {};
  std::string bytes(kAppliedBytesMax, '\0');
  bytes.resize((*file)->ReadAt(0, bytes.data(), bytes.size()).value_or(0));
  return ParseApplied(bytes);
}

absl::Status WriteAppliedFile(Files& files, const std::string& path, const std::vector<AppliedEntry>& entries) {
  if (ReadAppliedFile(files, path) == entries) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(path));
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                          files.Open(path, exists ? OpenMode::kExisting : OpenMode::kCreateNew));
  REGENT_RETURN_IF_ERROR(file->WriteAt(0, EncodeApplied(entries)));
  REGENT_RETURN_IF_ERROR(file->SyncData());
  return exists ? absl::OkStatus() : files.SyncFolder(ParentOf(path));
}

}  // namespace regent::storage
