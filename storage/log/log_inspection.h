// Inspects the log of a node that is not running, without changing anything: no repair, no sync, no new file. Damage
// that would make a start fail is reported, and the entries before it can still be read.
//
// Memory: 16 bytes per entry of the log, plus a piece of a segment.
//
// Owner: the code that inspects the log.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/disk/files.h"
#include "storage/log/log_recovery.h"
#include "storage/log/log_store.h"

namespace regent::storage {

struct InspectedSegment {
  uint64_t sequence = 0;
  std::string path;
  uint64_t bytes = 0;        // size of the file
  uint64_t end = 0;          // end of the last valid batch
  uint64_t entries = 0;      // entries in effect, without those that a later record has replaced
  uint64_t first_index = 0;  // of these entries; 0 if there are none
  uint64_t last_index = 0;
  uint64_t batches = 0;  // valid batches, including marks
  uint64_t marks = 0;
  bool recycled = false;
};

struct TornTail {
  std::string path;
  uint64_t offset = 0;
  uint64_t bytes = 0;
};

struct InspectedLog {
  std::optional<LogIdentity> identity;
  std::optional<raft::HardState> hard_state;
  raft::Index base_index;  // as in RecoveredLog
  raft::Term base_term;
  raft::Index last_index;
  raft::Term last_term;
  std::vector<InspectedSegment> segments;
  uint64_t spare_bytes = 0;
  std::optional<TornTail> torn_tail;  // a write that a crash interrupted; it was never acknowledged
  std::vector<std::string> damage;    // each with file and offset
  std::string repairable_damage;      // the one of them that the next start repairs; empty: none
  std::vector<std::string> notes;     // harmless findings
};

class LogInspection {
 public:
  // `identity`: the expected owner of the log; nullopt: take it from the log itself. Returns an error only if files
  // cannot be read; damage is reported in findings().
  static absl::StatusOr<std::unique_ptr<LogInspection>> Open(Files& files, const std::string& directory,
                                                             std::optional<LogIdentity> identity);

  const InspectedLog& findings() const { return findings_; }

  // Visits the entries in effect, in order. If the log is damaged, only those before the damage. Stops at the first
  // error that `on_entry` returns, and returns it.
  [[nodiscard]] absl::Status ForEach(absl::FunctionRef<absl::Status(const raft::Entry&)> on_entry) const;

 private:
  explicit LogInspection(Files& files, const std::string& directory);

  absl::Status ReadSegments(const std::vector<uint64_t>& sequences);
  absl::Status ReadHardState(Files& files, const std::string& directory, bool log_exists);
  absl::Status DescribeSegments();
  // Records damage in the findings and returns OK; returns errors of reading files.
  absl::Status NoteDamage(const absl::Status& status);

  LogFolder folder_;
  LogRecovery found_;
  bool readable_ = false;  // the index covers all entries before any damage
  InspectedLog findings_;
};

}  // namespace regent::storage
