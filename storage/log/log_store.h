// The log of a node: what Raft must find again after a crash. The files are in <data-dir>/member/wal; log_format.h
// documents their format. All calls are synchronous: the caller's loop waits for the disk.
//
// Invariants:
//   * Everything that Append or SaveHardState acknowledged with OK is found by every later Open; otherwise Open fails
//     and reports where the disk lost it. There is one exception, which no log can avoid: damage to the very last batch
//     before its durability was recorded (see WriteMark) looks like a write torn by a crash. So does the loss of
//     all batches after the recorded reach (log_reach.h), if the file keeps its size.
//   * Open never finds anything that was not appended. A batch that a crash interrupted is found completely or not at
//     all.
//   * Entries at or below base_index are not served. The base is never above the index given to Release.
//
// Owner: the log loop, for every call including Read.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/disk/file_check.h"
#include "storage/disk/files.h"
#include "storage/disk/log_identity.h"

namespace regent::storage {

// Bugs that tests plant to prove that they detect them; kNone everywhere else.
enum class LogMutant : uint8_t {
  kNone,
  kAppendWithoutSync,      // acknowledges batches that are not durable
  kIgnoreSyncedThrough,    // treats every invalid place as a torn tail
  kZeroesEndTheLog,        // treats zeroes in place of a batch as the end of the log, whatever follows them
  kRecordHeaderUnchecked,  // a record's checksum covers only its payload
  kRollWithoutFolderSync,  // does not make the name of a new segment durable
  kOneHardStateCopy,       // does not write the second copy of term and vote
  kTornTailRefused,        // refuses to open a log with a torn tail
  kOpenWithoutSync,        // treats data that was read as durable, although it may be only in the page cache
  kReachIgnored,           // takes a log that lost its end for a shorter one
};

struct LogOptions {
  uint64_t segment_bytes = 64 << 20;
  uint64_t prefill_bytes = 8 << 20;  // how far ahead a segment is filled with zeroes
  uint32_t spare_segments_max = 2;   // retired segments kept for recycling
  uint64_t seed = 0;                 // seeds the checksums of new segments; the owner draws a new one for every Open
  // The owner's monotonic clock, and observers: on_write gets the duration of each write of a batch, on_sync the
  // duration of each sync and the number of bytes that it covered.
  std::function<std::chrono::steady_clock::time_point()> now;
  std::function<void(std::chrono::steady_clock::duration)> on_write;
  std::function<void(std::chrono::steady_clock::duration, size_t bytes)> on_sync;
  // Called when the disk is full. Frees disk space (the reserve file) and returns whether a retry is worthwhile.
  std::function<bool()> make_room;
  LogMutant mutant = LogMutant::kNone;
};

// The result of Open. Everything in it is durable.
struct RecoveredLog {
  raft::HardState hard_state;
  raft::Index base_index;  // the entry before the first served one; {0, 0}: the log begins with entry 1
  raft::Term base_term;
  raft::Index last_index;  // equals base_index if the log is empty
  raft::Term last_term;
  std::vector<raft::TermRun> terms;         // of the served entries, ascending
  std::vector<raft::Index> configurations;  // the served entries that hold a configuration, ascending
  std::optional<raft::Index> settled;       // the index given to Settle, if nothing was written afterwards
  bool created = false;                     // there was no log in the folder
  uint64_t torn_bytes = 0;                  // size of a discarded torn tail, for the caller to log
  std::string torn_where;                   // its file and offset
  std::vector<std::string> notes;           // harmless findings, for the caller to log: repaired copies, unknown files
};

class LogStore {
 public:
  // Opens the log in `directory`, which must exist, and creates the log if there is none. Errors: DataLoss with file,
  // offset and index for corruption; FailedPrecondition if the log belongs to another member or has an unknown format.
  // After these errors the files are unchanged.
  static absl::StatusOr<std::unique_ptr<LogStore>> Open(Files& files, const std::string& directory,
                                                        LogIdentity identity, LogOptions options,
                                                        RecoveredLog* recovered);
  virtual ~LogStore() = default;

  // Appends the entries as one batch, with one write and one sync; durable on return. `entries` begin at most one above
  // the last index; they replace existing entries from their first index on. After the first error every later call
  // fails, and the node must stop. ResourceExhausted, from this and every other call, is the exception: nothing was
  // appended, and the caller may repeat the call when there is disk space again.
  [[nodiscard]] virtual absl::Status Append(std::span<const raft::Entry> entries) = 0;

  // Saves term and vote, in two copies in two files; durable on return. After ResourceExhausted, a restart may find
  // either the old or the new state.
  [[nodiscard]] virtual absl::Status SaveHardState(const raft::HardState& state) = 0;

  // Reads entries from `from` on: at least one, and more while their data fits into `bytes_max`. NotFound if `from` was
  // released, OutOfRange if it is above the last index, DataLoss with file, offset and index if the record is damaged.
  virtual absl::StatusOr<std::vector<raft::Entry>> Read(raft::Index from, size_t bytes_max) = 0;

  // Allows the log to delete the entries up to `through`. It deletes whole segments, oldest first. One entry at or
  // below `through` stays in the log as its base.
  [[nodiscard]] virtual absl::Status Release(raft::Index through) = 0;

  // Deletes the files that are kept for later segments, to free disk space.
  [[nodiscard]] virtual absl::Status DropSpares() = 0;

  // Restarts the log after a snapshot: discards all entries; the next one has the index base_index + 1.
  [[nodiscard]] virtual absl::Status Reset(raft::Index base_index, raft::Term base_term) = 0;

  // True while the durability of the newest batch is not yet recorded on disk. The owner calls WriteMark when the log
  // has been idle for 10 to 50 ms, and on a clean stop.
  virtual bool MarkWanted() const = 0;
  [[nodiscard]] virtual absl::Status WriteMark() = 0;

  // Writes a mark that records how much of the log clients of this member can have seen: the entries up to `through`
  // are committed, and no entry above it has been applied here. The statement is valid until the next batch is written.
  // nullopt writes a mark without this statement, which revokes an earlier one. Durable on return. Writes nothing if
  // the log already says the same.
  [[nodiscard]] virtual absl::Status Settle(std::optional<raft::Index> through) = 0;

  // Runs one small step of background work (filling the segment with zeroes, preparing a spare file); returns true
  // while there is more to do. Call it when idle.
  virtual absl::StatusOr<bool> Prepare() = 0;

  // A check of all batches that are written so far (log_check.h), for any thread. Null: this log has none.
  virtual std::unique_ptr<FileCheck> Check() { return nullptr; }
  // Writes a copy of term and vote again if it is damaged or missing. Returns whether one was.
  virtual absl::StatusOr<bool> MendHardState() { return false; }

  // Gives all segments the suffix that cleaners ignore (log_folder.h). Durable on return. REQUIRES: no Check is running.
  [[nodiscard]] virtual absl::Status RenameSegments() { return absl::OkStatus(); }
  // The path of a segment that another program has deleted, replaced or truncated; empty: there is none. It reads only the
  // headers, so the owner can call it every second.
  virtual std::string FindLostSegment() { return ""; }
  // After that: continues in a new segment, and releases the entries up to `flushed`, which must be durable in the store. The log
  // is whole again when no lost segment has a later entry.
  [[nodiscard]] virtual absl::Status ReplaceLostSegments(raft::Index /*flushed*/) { return absl::OkStatus(); }

  virtual raft::Index base_index() const = 0;
  virtual raft::Index last_index() const = 0;
  virtual uint64_t bytes_on_disk() const = 0;
};

}  // namespace regent::storage
