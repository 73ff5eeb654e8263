// Reconstructs the keys of a past state from the archive (the cluster's continuous backup), in bounded memory.
// Restores, verification and undo use it.
//
// A RestorePlan describes the state as a base (a full copy of the keys, in key order) and the log of the changes after
// that base. The replay sorts the log by key in a temporary file, and merges the log with the base while the base is
// downloaded. So only the log needs disk space. As a consistency check, the version and the create revision of each
// change must follow from the key's previous state.
//
// If the base is damaged, the replay starts again from an older base. No key is visited twice: the second pass skips
// the keys that were already visited, and checks by their hashes that they were correct.
#pragma once

#include <string>
#include <vector>

#include "storage/archive/archive_reader.h"
#include "storage/archive/restore_plan.h"
#include "storage/disk/files.h"
#include "storage/etcd_file/sorted_rows.h"

namespace regent::storage {

// Where a temporary file for sorting may be created. The folder of `path` must exist.
struct ScratchFile {
  Files& files;
  std::string path;
};

struct ReplayOptions {
  ArchiveRange range;        // the keys to visit
  bool needs_values = true;  // if false, visited keys may have empty values, and the temporary file is much smaller
  SortedRows::Options sort = {.run_bytes = 2 << 20, .read_bytes = 2 << 20};
};

struct ReplayedState {
  api::AuthState users;               // the users and roles of the state
  SettingMap settings;                // the ArchivedSettings
  TotalsRecord totals;                // the number and the checksum of the visited keys
  std::vector<std::string> warnings;  // for the operator, such as that an older base was used
};

// Calls `visit` once for each key of the range that is live in the planned state, in ascending order. After an error,
// the keys visited so far may be wrong.
//
// DataLoss: an object is missing, damaged or inconsistent; the message names it. Other errors come from the bucket, a
// callback or the temporary file.
absl::StatusOr<ReplayedState> ReplayArchive(const ArchiveSource& source, const RestorePlan& plan,
                                            const ScratchFile& scratch, const ReplayOptions& options,
                                            VisitChange visit);

}  // namespace regent::storage
