// Reads the batches of a segment in order, and classifies what follows the last valid one: the end of the log, a write
// torn by a crash, or damage to durable data.
//
// How torn writes and damage are told apart: a batch is written only after everything before it was synced, and records
// this in `synced_through`. If a valid batch follows an invalid place, that place was durable once and the disk has
// damaged it. This is corruption: it is neither truncated nor served. If no valid batch follows, nothing proves that
// the invalid place was ever acknowledged, and it is a torn tail. The scan therefore always continues after an invalid
// place, even if it contains only zeroes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "storage/disk/files.h"
#include "storage/log/log_format.h"

namespace regent::storage {

struct SegmentScan {
  uint64_t end = kSegmentHeaderBytes;  // end of the last valid batch
  uint32_t checksum = 0;               // of that batch, or of the segment header if there is no batch
  bool ends_in_mark = true;            // the last batch is a mark, or there is no batch
  std::optional<uint64_t> settled;     // the index that this mark names
  uint64_t batches = 0;                // valid batches, including marks
  uint64_t marks = 0;
};

// Passes every record of every valid batch to `on_record`, except fillers, and stops at its first error. Memory: the
// largest batch. `end`: where the batches end, if the next segment says so. What follows is left of a write that ended
// early because the disk was full.
absl::StatusOr<SegmentScan> ScanSegment(File& file, const SegmentHeader& header, std::optional<uint64_t> end,
                                        absl::FunctionRef<absl::Status(const Record&)> on_record, LogMutant mutant);

struct TailFinding {
  std::optional<std::string> corruption;  // the proof that the invalid place was durable
  uint64_t torn_bytes = 0;                // size of the incomplete write, for the log line
  uint64_t zero_end = 0;                  // zero [scan.end, zero_end) before anything is appended
};

// Examines what follows the last valid batch of the newest segment.
absl::StatusOr<TailFinding> ExamineTail(File& file, const SegmentHeader& header, const SegmentScan& scan,
                                        LogMutant mutant);

}  // namespace regent::storage
