#include "storage/backup/secrets.h"

#include <algorithm>
#include <optional>

#include "api/contract/status_macros.h"
#include "storage/cluster/witness_record.h"
#include "storage/disk/crc32c.h"
#include "storage/disk/log_bytes.h"
#include "storage/engine/keys.h"

namespace regent::storage {
namespace {

constexpr uint64_t kBlobHeaderBytes = 30, kBlobFooterBytes = 32, kBlobRecordHeaderBytes = 32;
constexpr uint64_t kSecretRowBytesMax = 96;
constexpr size_t kBlankCrcBytes = 4;

// Runs the CRC's register backwards over the last four bytes, to find the bytes that lead to the wanted checksum.
std::string BlankFor(std::string_view secret) {
  constexpr uint32_t kPolynomial = 0x82F63B78;
  std::string blank(secret.size() - kBlankCrcBytes, '\0');
  uint32_t state = ~Crc32c(secret);
  for (int bit = 0; bit < 32; ++bit) state = (state >> 31) != 0 ? ((state ^ kPolynomial) << 1) | 1 : state << 1;
  const uint32_t last = state ^ ~Crc32c(blank);
  for (int shift = 0; shift < 32; shift += 8) blank.push_back(static_cast<char>(last >> shift));
  return blank;
}

}  // namespace

std::string KeepHarmlessPart(std::string_view row, std::string_view value) {
  if (row == kSiteRow) return std::string(value.substr(0, sizeof(uint64_t))) + "# left out\n";
  const std::optional<WitnessRecord> witness = row == kWitnessRow ? ParseWitnessRecord(value) : std::nullopt;
  return witness.has_value() ? EncodeWitnessRecord({.id = witness->id, .to = witness->to}) : "";
}

absl::StatusOr<std::vector<Blank>> FindBlanks(File& blob_file) {
  REGENT_ASSIGN_OR_RETURN(const uint64_t size, blob_file.Size());
  std::vector<Blank> blanks;
  std::string head(kBlobRecordHeaderBytes + kSecretRowBytesMax, '\0');
  for (uint64_t offset = kBlobHeaderBytes; offset + kBlobFooterBytes != size;) {
    REGENT_RETURN_IF_ERROR(blob_file.ReadAt(offset, head.data(), head.size()).status());
    const uint64_t row_bytes = GetU64(head.data()), value_bytes = GetU64(head.data() + sizeof(uint64_t));
    const uint64_t value_at = offset + kBlobRecordHeaderBytes + row_bytes;
    if (row_bytes > size || value_bytes > size || value_at + value_bytes + kBlobFooterBytes > size)
      return absl::DataLossError("the store's file " + blob_file.path() +
                                 " is damaged: check the disk of the data directory");
    if (value_bytes >= kBlankCrcBytes &&
        IsSecretRow(std::string_view(head).substr(kBlobRecordHeaderBytes, row_bytes))) {
      std::string secret(value_bytes, '\0');
      REGENT_RETURN_IF_ERROR(blob_file.ReadAt(value_at, secret.data(), secret.size()).status());
      blanks.push_back({.offset = value_at, .bytes = BlankFor(secret)});
    }
    offset = value_at + value_bytes;
  }
  return blanks;
}

std::string WithBlanks(std::string_view piece, uint64_t offset, const std::vector<Blank>& blanks) {
  std::string result(piece);
  for (const Blank& blank : blanks) {
    const uint64_t from = std::max(offset, blank.offset);
    const uint64_t to = std::min(offset + piece.size(), blank.offset + blank.bytes.size());
    if (from < to) result.replace(from - offset, to - from, blank.bytes, from - blank.offset, to - from);
  }
  return result;
}

}  // namespace regent::storage
