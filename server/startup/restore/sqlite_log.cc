// The format is in section 4 of https://sqlite.org/fileformat2.html. Numbers have four bytes:
//
//   header   magic, version, page size, sequence, 2 salts, 2 checksums
//   frame    page number, pages after a commit (else 0), 2 salts, 2 checksums; then the page
#include "server/startup/restore/sqlite_log.h"

#include <endian.h>

#include <cstring>
#include <memory>
#include <string_view>

#include "api/contract/status_macros.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

constexpr size_t kPairBytes = 8;
constexpr size_t kHeaderSaltsAt = 16, kHeaderChecksumsAt = 24, kWalHeaderBytes = 32;
constexpr size_t kFrameCommitAt = 4, kFrameSaltsAt = 8, kFrameChecksumsAt = 16, kFramePageAt = 24;

uint32_t WalNumber(std::string_view bytes, size_t at, bool is_big_endian = true) {
  uint32_t number = 0;
  std::memcpy(&number, bytes.data() + at, sizeof number);
  return is_big_endian ? be32toh(number) : le32toh(number);
}

// It runs through the header and all frames.
struct WalChecksum {
  bool is_big_endian = false;
  uint32_t first = 0, second = 0;

  void Add(std::string_view bytes) {
    for (size_t at = 0; at + kPairBytes <= bytes.size(); at += kPairBytes) {
      first += WalNumber(bytes, at, is_big_endian) + second;
      second += WalNumber(bytes, at + 4, is_big_endian) + first;
    }
  }
  bool IsAt(std::string_view bytes, size_t at) const {
    return WalNumber(bytes, at) == first && WalNumber(bytes, at + 4) == second;
  }
};

absl::StatusOr<bool> ReachesAllCommits(storage::File& file, size_t page_bytes, std::string_view salts,
                                       WalChecksum checksum) {
  std::string buffer(kFramePageAt + page_bytes, '\0');
  const std::string_view frame = buffer;
  bool has_ended = false;  // for SQLite
  for (uint64_t offset = kWalHeaderBytes;; offset += frame.size()) {
    REGENT_ASSIGN_OR_RETURN(const size_t size, file.ReadAt(offset, buffer.data(), buffer.size()));
    if (size < frame.size()) return size == 0;
    checksum.Add(frame.substr(0, kFrameSaltsAt));
    checksum.Add(frame.substr(kFramePageAt));
    const bool has_salts = frame.substr(kFrameSaltsAt, kPairBytes) == salts;
    const bool has_checksum = checksum.IsAt(frame, kFrameChecksumsAt);
    has_ended = has_ended || !has_salts || !has_checksum;
    if (has_ended && (has_salts || has_checksum) && WalNumber(frame, kFrameCommitAt) != 0) return false;
  }
}

}  // namespace

absl::StatusOr<bool> IsWholeSqliteLog(const std::string& path, size_t page_bytes) {
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file,
                          storage::ReadOnlyPosixFiles().Open(path, storage::OpenMode::kExisting));
  std::string header(kWalHeaderBytes, '\0');
  REGENT_ASSIGN_OR_RETURN(const size_t size, file->ReadAt(0, header.data(), header.size()));
  if (size < header.size()) return size == 0;
  WalChecksum checksum{.is_big_endian = WalNumber(header, 0) % 2 == 1};
  checksum.Add(header.substr(0, kHeaderChecksumsAt));
  if (!header.starts_with("\x37\x7f\x06") || !checksum.IsAt(header, kHeaderChecksumsAt)) return false;
  return ReachesAllCommits(*file, page_bytes, header.substr(kHeaderSaltsAt, kPairBytes), checksum);
}

}  // namespace regent::server
