// Recovers the log at a start: reads every segment of the contiguous run that ends with the newest one, checks the
// checksum chain within and between segments, builds the index of live entries and examines the tail. It changes no
// file. Damage is reported as DataLoss with the file, the offset and the first affected index.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/log/log_folder.h"
#include "storage/log/log_index.h"
#include "storage/log/log_outline.h"
#include "storage/log/log_scan.h"
#include "storage/log/log_store.h"

namespace regent::storage {

struct LogRecovery {
  std::map<uint64_t, Segment> segments;  // by sequence, contiguous
  std::vector<uint64_t> strays;          // older files that do not belong to the run
  LogIndex index;
  LogOutline outline;
  std::vector<SegmentScan> scans;  // of the segments, in order
  TailFinding tail;

  const SegmentScan& newest() const { return scans.back(); }
};

// REQUIRES: `sequences` is ascending and not empty. After an error, `found` holds what was read before the damage.
[[nodiscard]] absl::Status RecoverLog(LogFolder& folder, const std::vector<uint64_t>& sequences, LogIdentity identity,
                                      LogMutant mutant, LogRecovery* found);

// Reads the header of a segment. DataLoss and FailedPrecondition name the file.
absl::StatusOr<SegmentHeader> ReadSegmentHeader(File& file, uint64_t index_expected);

// The error for a damaged place in the log.
absl::Status LogCorruption(const std::string& path, uint64_t offset, uint64_t index, const std::string& what);

}  // namespace regent::storage
