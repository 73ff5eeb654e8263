// Proves that an archive can be restored, without building a store.
#pragma once

#include <cstdint>
#include <string>

#include "storage/archive/bucket.h"
#include "storage/archive/names.h"
#include "storage/archive/seal.h"
#include "storage/disk/files.h"

namespace regent::storage {

// For a temporary file, as in SortedRows.
struct ScratchFile {
  Files& files;
  std::string path;
};

// Reads the base `newer` back, and compares it with its totals. If `older` is a mark, it also replays that base and the log
// between the two, which must lead to the same totals. It takes about 10 MiB of memory.
//
// DataLoss: an object is damaged or missing, or the totals differ; the message names the object. Other errors say nothing
// about the archive.
absl::Status VerifyBase(Bucket& bucket, const ArchiveKey& key, uint64_t timeline, const Mark& older, const Mark& newer,
                        const ScratchFile& scratch);

}  // namespace regent::storage
