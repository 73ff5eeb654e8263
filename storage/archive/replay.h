// Computes the live keys of a planned state, in bounded memory. It sorts the log by key, and merges it with the base while that
// is downloaded. So only the log needs temporary disk space. Each change must continue the version of its key before it.
//
// If the base is damaged, it starts again with an older one. It then skips the keys that it has visited, after it has proved
// by their hashes that they were right.
#pragma once

#include <string>
#include <vector>

#include "storage/archive/archive_reader.h"
#include "storage/archive/restore_plan.h"
#include "storage/disk/files.h"
#include "storage/etcd_file/sorted_rows.h"

namespace regent::storage {

// For a temporary file, as in SortedRows.
struct ScratchFile {
  Files& files;
  std::string path;
};

struct ReplayOptions {
  ArchiveRange range;
  bool needs_values = true;  // otherwise visited keys may have empty values, and the temporary file is much smaller
  SortedRows::Options sort = {.run_bytes = 2 << 20, .read_bytes = 2 << 20};
};

struct ReplayedState {
  api::AuthState users;
  TotalsRecord totals;  // of the visited keys
  std::vector<std::string> warnings;
};

// Visits each live key of the range once, in the order of the keys. After an error, the visited keys may be wrong. Errors: as
// in archive_reader.h, and those of the temporary file, which are never DataLoss.
absl::StatusOr<ReplayedState> ReplayArchive(const ArchiveSource& source, const RestorePlan& plan,
                                            const ScratchFile& scratch, const ReplayOptions& options,
                                            VisitChange visit);

}  // namespace regent::storage
