// Backs up the store into a directory, at an interval and on request (--backup-dir). storage/backup/backup_writer.h writes each
// backup from hard links to the files of the store, while writes continue. backups.h sends snapshot files to clients.
//
// The directory may be on a network that hangs. So all work is done on a thread of its own, one backup at a time. If the
// disk does not respond, the links are deleted. Otherwise they would keep the disk space of all files that the store deletes,
// perhaps on every member at once.
//
// Threads: Start and Stop are called by the owner; any thread may call the rest.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/pool.h"
#include "server/features/backup/backup_source.h"
#include "server/features/backup/hang_watch.h"
#include "server/healing/health/backup_control.h"
#include "storage/disk/files.h"
#include "storage/state/state_machine.h"

namespace regent::server {

class DirectoryBackups final : public BackupControl {
 public:
  struct Options {
    std::string directory;  // must exist; if it does not, its disk may not be mounted
    BackupSource source;
    std::string links;          // a folder for the hard links, on the disk of the store. It is deleted afterwards
    std::string member_folder;  // <data-dir>/member, where the member remembers the disk of `directory`
    Duration interval{0};       // 0: only on request
    uint64_t keep = 24;         // 0: all
    uint64_t bytes_per_second = kBackupBytesPerSecond;
    Duration patience = std::chrono::minutes(10);  // for one disk call
  };

  // `files`, `state_machine` and `metrics` must outlive this object. It reads the list of backups at once, because a member
  // without a quorum never gets to Start, and that is when operators need the list.
  DirectoryBackups(Options options, storage::Files& files, storage::StateMachine& state_machine, Metrics& metrics);
  // Waits for the disk if Stop has returned false.
  ~DirectoryBackups() override { Stop(Duration{0}); }

  // Begins with the schedule. Call it when the member serves, because a new member has no data before. The first backup
  // follows soon, unless the newest one is recent.
  void Start();
  // Ends a backup in progress, after its current disk call. The next one continues with the files that are complete. False:
  // the call did not return in time, because the disk does not respond.
  bool Stop(Duration patience);

  BackupStatus status() const override;
  void Make(absl::AnyInvocable<void(absl::StatusOr<MadeBackup>)> done) override;

 private:
  void OnHang();  // on the thread of watch_
  absl::Status NoResponse() const;
  void Report(const absl::StatusOr<MadeBackup>& made);
  // All of these run on thread_.
  void Run(absl::AnyInvocable<void(absl::StatusOr<MadeBackup>)> done);
  absl::StatusOr<MadeBackup> MakeOne();
  void PlanNext(Duration delay);
  void PlanFirst();
  absl::Status CheckDirectory() const;
  void RememberDisk() const;
  void ReadExisting();  // into status_; repeats itself until it succeeds
  absl::StatusOr<std::vector<BackupSummary>> ListExisting() const;
  absl::Status Pace(size_t bytes);

  const Options options_;
  const std::string folder_;
  storage::Files& files_;
  storage::StateMachine& state_machine_;
  Metrics& metrics_;

  // Owned by thread_:
  Loop::TimerId next_ = Loop::TimerId::kNone, next_list_ = Loop::TimerId::kNone;
  uint64_t own_last_ = 0;      // the number of the last backup; 0: none since the start
  MonotonicTime next_read_{};  // when the rate allows the next read

  mutable Mutex mutex_;
  Condition wake_;  // one of these two has changed
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;  // no backup is in progress, and none will begin
  BackupStatus status_ ABSL_GUARDED_BY(mutex_);

  HangWatch watch_;
  Pool thread_;  // last, because its tasks use all other members
};

}  // namespace regent::server
