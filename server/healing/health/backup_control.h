// The backups that a member makes of its store (--backup-dir), as operators see them, and the interface for
// requesting one. server/features/backup/directory_backups.h makes the backups.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"

namespace regent::server {

struct BackupSummary {
  std::string path;  // for `regent restore`
  int64_t unix_seconds = 0;
  int64_t revision = 0;  // all changes up to this one are in the backup
  uint64_t bytes = 0;
};

struct BackupStatus {
  std::vector<BackupSummary> backups;  // oldest first
  std::string failure;                 // why the last attempt failed; empty if it succeeded
  std::string unknown = {};            // why `backups` is empty although there may be some; empty: the list is complete
};

struct MadeBackup {
  BackupSummary summary;
  uint64_t copied_bytes = 0;  // that no earlier backup had
  std::chrono::milliseconds took{0};
};

// Both functions may be called from any thread.
class BackupControl {
 public:
  virtual ~BackupControl() = default;
  virtual BackupStatus status() const = 0;
  // Makes a backup, after the one that may be in progress. `done` runs on another thread and must not block.
  virtual void Make(absl::AnyInvocable<void(absl::StatusOr<MadeBackup>)> done) = 0;
};

}  // namespace regent::server
