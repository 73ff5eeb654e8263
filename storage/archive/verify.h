// Backup verification: proves that the archive (the cluster's continuous backup) can be restored, without building a
// store.
//
// The archive consists of bases, which are full copies of the keys at a restore point (an agreed revision), and logs of
// the changes between restore points. Each base records its totals: the number of its keys, and their checksum. So
// replaying a base and the following logs must give the totals of the next base. `scratch` is the place for the
// temporary file of that replay.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "storage/archive/bucket.h"
#include "storage/archive/names.h"
#include "storage/archive/replay.h"
#include "storage/archive/seal.h"

namespace regent::storage {

// The leader's check of a new base. Finds the base of the restore point `newer` as a restore would, downloads it, and
// compares its keys with its totals. Unless `older.number` is 0, it also replays the base of `older` and the logs up to
// `newer`, which must give the same totals. It takes about 10 MiB of memory.
//
// DataLoss: an object is damaged or missing, or the totals differ; the message names the object. Other errors mean that
// the check could not be completed, and say nothing about the archive.
absl::Status VerifyBase(Bucket& bucket, const ArchiveKey& key, uint64_t timeline, const RestorePoint& older,
                        const RestorePoint& newer, const ScratchFile& scratch);

struct ArchiveFindings {
  std::vector<std::string> problems;  // each names an object that is damaged or missing
  std::vector<std::string> warnings;  // about unfinished uploads or deletions
};

// The check of `regent archive verify`. Reads every object of the catalog, and replays each base up to the next base.
// Damage is reported in the findings. An error means that the check could not be completed, and says nothing about the
// archive.
absl::StatusOr<ArchiveFindings> VerifyArchive(const ArchiveSource& source, const Catalog& catalog,
                                              const ScratchFile& scratch);

}  // namespace regent::storage
