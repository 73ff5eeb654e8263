// Keeps the cluster's credentials and the archive's key out of directory backups, which are not encrypted. A backup copies
// RocksDB's files, and a secret row (IsSecretRow in storage/engine/keys.h) can be in two kinds of them:
//
//   * A table. RemoveSecrets (storage/engine/rocks_engine.h) rewrites such tables before the backup begins.
//   * A blob file, if the value is large, such as a site file with certificates. Former values stay in these files long after
//     the last row has stopped referring to them. The backup writer overwrites them while it copies a file.
//
// This is the part of RocksDB's format of a blob file that matters here. Numbers are little-endian.
//
//   file   := header:30 record* footer:32
//   record := row_bytes:8 value_bytes:8 expiration:8 header_crc:4 crc:4 row value
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/disk/files.h"

namespace regent::storage {

// Returns what a restore needs of a secret row: the archive's timeline, or the witness's place. Otherwise empty.
std::string KeepHarmlessPart(std::string_view row, std::string_view value);

// Bytes that replace a secret. They are zeros, except for the last four, which give them the CRC-32C of the secret. So the
// checksums of the record and of the whole file, which RocksDB has stored, stay valid.
struct Blank {
  uint64_t offset = 0;  // in the file
  std::string bytes;
};

// Returns the blanks for all values of secret rows in a blob file. DataLoss: the records do not fit the file's size.
absl::StatusOr<std::vector<Blank>> FindBlanks(File& blob_file);

// Returns `piece`, which was read at `offset`, with the parts of the blanks that fall into it.
std::string WithBlanks(std::string_view piece, uint64_t offset, const std::vector<Blank>& blanks);

}  // namespace regent::storage
