// Reads RocksDB's MANIFEST, the log of changes to its set of files, and finds damage in it.
//
// If a power failure tears a write to the MANIFEST, RocksDB 7.8 reports corruption and does not open the store.
// Truncating the file before the first damaged record fixes this. It is safe whatever caused the damage, because the
// store can be rebuilt from the log: an older MANIFEST describes an older state, which is a prefix of the batches.
//   * Usually the files of that state still exist, and the node replays the log from its applied index.
//   * If files are missing, RocksDB refuses to open the store.
//   * If the log no longer reaches back to the applied index, the node refuses to start.
//
// Caution: a damaged length can look to RocksDB like the regular end of the file, which it does not report.
//
//   manifest := block*                      blocks of 32 KiB; the last one may be shorter
//   block    := fragment* zeroes            fewer than 7 zero bytes, where no further header fits
//   fragment := crc:4 length:2 type:1 data  little-endian; crc: the masked CRC-32C of type and data
//   record   := FULL(1) | FIRST(2) MIDDLE(3)* LAST(4)
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/disk/files.h"

namespace regent::storage {

// The end of the last record that is intact and has only intact records before it.
size_t ReadableManifestBytes(std::string_view manifest);

// Checks the MANIFEST of the store in the folder `store`, without changing it. DataLoss with file and offset if it is
// damaged. Returns a description if a crash tore its end, which is harmless; otherwise nullopt.
absl::StatusOr<std::optional<std::string>> CheckManifest(Files& files, const std::string& store);

}  // namespace regent::storage
