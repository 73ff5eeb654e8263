// Reads entries by index from the segments that hold them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/log/log_folder.h"
#include "storage/log/log_index.h"

namespace regent::storage {

// Reads entries from `from` on: at least one, and more while their data fits into `bytes_max`. DataLoss with file,
// offset and index if a record is damaged. REQUIRES: `from` is served, and `segments` holds every segment that the
// index names.
absl::StatusOr<std::vector<raft::Entry>> ReadEntries(const std::map<uint64_t, Segment>& segments, const LogIndex& index,
                                                     uint64_t from, size_t bytes_max, LogMutant mutant);

}  // namespace regent::storage
