// Writes the end of the log: builds batches, writes and syncs them one at a time, and fills the newest segment with
// zeroes ahead of them.
//
// Overwriting zeroes changes neither the size of the file nor its extents, so fdatasync does not have to write to the
// file system's journal. When the background filling falls behind, a batch writes more zeroes after itself.
//
// Owner: the log loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/disk/files.h"
#include "storage/log/log_format.h"
#include "storage/log/log_reach.h"
#include "storage/log/log_store.h"

namespace regent::storage {

class LogWriter {
 public:
  explicit LogWriter(const LogOptions& options) : options_(options), encoder_(options.mutant) {}

  // The position where writing continues. Everything before `end` is durable. `checksum` is that of the last batch, or
  // of the segment header if there is no batch. `entries_unmarked`: the last batch is not a mark.
  struct End {
    File* file = nullptr;
    uint64_t sequence = 0;
    uint64_t seed = 0;
    uint64_t end = kSegmentHeaderBytes;
    uint32_t checksum = 0;
    uint64_t file_bytes = 0;  // size of the file; beyond it, writes must allocate space
    bool entries_unmarked = false;
    std::optional<uint64_t> settled = std::nullopt;  // the index named by the last batch, if that is a mark
  };
  void ContinueAt(const End& end) {
    at_ = end;
    reach_ = {};
  }

  // The segment was opened again.
  void UseFile(File* file) { at_.file = file; }

  // Whether the batch fits into the segment. An empty segment accepts a batch of any size, so a batch larger than a
  // segment gets a segment of its own.
  bool Fits(uint64_t batch_bytes) const {
    return at_.end + PaddedBatchBytes(batch_bytes) <= options_.segment_bytes || at_.end == kSegmentHeaderBytes;
  }

  // Call Begin, then Add for each record, then Commit. Durable when Commit returns. ResourceExhausted: nothing was
  // appended.
  void Begin() { encoder_.Begin(at_.seed, position()); }
  // Returns the offset of the record.
  uint64_t Add(RecordKind kind, uint64_t term, uint64_t index, std::string_view payload);
  [[nodiscard]] absl::Status Commit();

  uint64_t MarkBytes() const;
  [[nodiscard]] absl::Status WriteMark(std::optional<uint64_t> settled);

  // Runs one step of filling the segment with zeroes; returns true while there is more to do.
  absl::StatusOr<bool> FillAhead();

  LogPosition position() const { return {.sequence = at_.sequence, .offset = at_.end}; }
  uint32_t checksum() const { return at_.checksum; }
  bool entries_unmarked() const { return at_.entries_unmarked; }
  std::optional<uint64_t> settled() const { return at_.settled; }

 private:
  uint64_t FillerBytes() const;
  void FillPageAfterMark();
  // How many bytes of the page follow `end`, if the file has them. Nothing there is needed, and writing zeroes saves a read:
  // the system must read a page that it no longer caches if a write covers only a part of it.
  uint64_t ZeroesInPageAfter(uint64_t end) const;
  // The last `zeroes` bytes of `bytes` are such zeroes.
  absl::Status WriteAndSync(std::string_view bytes, uint64_t zeroes = 0);
  // Before the sync of a write that ends at `end`.
  absl::Status RecordReach(uint64_t end);
  absl::Status BringZeroesAlong(uint64_t end);

  const LogOptions& options_;
  BatchEncoder encoder_;
  End at_;
  SegmentReach reach_;  // as last written
};

}  // namespace regent::storage
