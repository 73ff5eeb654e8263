// Proves that an archive can be restored, without building a store.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "storage/archive/bucket.h"
#include "storage/archive/names.h"
#include "storage/archive/replay.h"
#include "storage/archive/seal.h"

namespace regent::storage {

// Finds the base `newer` as a restore would, reads it back, and compares it with its totals. If `older` is a restore point, it also replays
// that base and the log between the two, which must lead to the same totals. It takes about 10 MiB of memory.
//
// DataLoss: an object is damaged or missing, or the totals differ; the message names the object. Other errors say nothing
// about the archive.
absl::Status VerifyBase(Bucket& bucket, const ArchiveKey& key, uint64_t timeline, const RestorePoint& older,
                        const RestorePoint& newer, const ScratchFile& scratch);

struct ArchiveFindings {
  std::vector<std::string> problems;  // each names an object that is damaged or missing
  std::vector<std::string> warnings;  // about uploads or deletions that have not ended
};

// Reads every object of the catalog, and replays each base up to the next one. An error says nothing about the archive.
absl::StatusOr<ArchiveFindings> VerifyArchive(const ArchiveSource& source, const Catalog& catalog,
                                              const ScratchFile& scratch);

}  // namespace regent::storage
