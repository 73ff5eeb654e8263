// The files in the log's folder: how segments are named, created, recycled and retired. A crash between any two steps
// leaves a folder that Open understands.
//
//   0000000000000001.seg …   segments under their final names; the number is the sequence, which the header repeats
//   spare-<number>           a file for a later segment; its content is ignored
//   term-and-vote-1, -2      see log_hard_state.h
//
// Scripts that free disk space truncate or delete every file named *.log, which is the suffix that Regent 0.3.0 and earlier
// gave to segments. A start renames those. A folder can have both suffixes.
//
// Creating a segment: write the header, sync the file, rename it to its final name, sync the folder. Retiring one:
// rename or remove it, and sync the folder before the next one is retired. After a crash, the segments therefore always
// form a contiguous run of sequences that ends with the newest one.
//
// Owner: the log loop.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/disk/files.h"
#include "storage/log/log_format.h"
#include "storage/log/log_store.h"

namespace regent::storage {

// How many bytes one preparation step fills with zeroes. An append that arrives in the meantime waits for the sync of
// that step.
inline constexpr uint64_t kFillStepBytes = 256 << 10;

struct LogFolderContent {
  std::vector<uint64_t> segments;   // ascending
  std::vector<std::string> others;  // files that do not belong to Regent
};

struct Segment {
  SegmentHeader header;
  std::unique_ptr<File> file;
};

class LogFolder {
 public:
  LogFolder(Files& files, std::string directory, const LogOptions& options);

  // Lists the folder and remembers the spare files.
  absl::StatusOr<LogFolderContent> List();

  std::string PathOf(uint64_t sequence) const;
  absl::StatusOr<std::unique_ptr<File>> OpenSegment(uint64_t sequence);

  // Creates a segment, durable under its final name on return. ResourceExhausted: nothing changed.
  absl::StatusOr<Segment> CreateSegment(SegmentHeader header);

  // Gives the segment the suffix ".seg". Returns the file under its new name, or null if it
  // had that name before. The name is durable after Sync.
  absl::StatusOr<std::unique_ptr<File>> Rename(uint64_t sequence);

  // Turns the segment into a spare file, or removes it if there are enough spares; durable on return.
  [[nodiscard]] absl::Status Retire(uint64_t sequence, std::unique_ptr<File> file);

  // Runs one step of preparing a spare file for the next segment; returns true while there is more to do.
  absl::StatusOr<bool> PrepareSpare();
  [[nodiscard]] absl::Status DropSpares();

  [[nodiscard]] absl::Status Sync() { return files_.SyncFolder(directory_); }
  uint64_t spare_bytes() const;

 private:
  struct Spare {
    std::string name;
    uint64_t bytes = 0;
    bool recycled = true;  // may hold old content
  };

  absl::StatusOr<std::unique_ptr<File>> TakeSpareOrCreate(std::string* name, bool* recycled);
  absl::Status WriteHeaderAndName(File& file, const std::string& name, SegmentHeader* header);
  std::string NewSpareName();

  Files& files_;
  const std::string directory_;
  const uint64_t segment_bytes_;
  const uint64_t prefill_bytes_;
  const uint32_t spares_max_;
  const LogMutant mutant_;
  std::set<uint64_t> formerly_named_;  // the segments that end in ".log"
  std::vector<Spare> spares_;
  std::unique_ptr<File> filling_;  // the last spare, while it is being filled with zeroes
  uint64_t next_spare_number_ = 1;
};

// Writes zeroes to [from, to). After an error, any part of the range may have been written.
[[nodiscard]] absl::Status WriteZeroes(File& file, uint64_t from, uint64_t to);

}  // namespace regent::storage
