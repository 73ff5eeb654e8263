#include "server/features/backup/directory_backups.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <format>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/base/bucket/object_directory.h"
#include "server/base/runtime/json_log.h"
#include "storage/backup/backup_folder.h"
#include "storage/backup/backup_writer.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/files.h"
#include "storage/disk/layout.h"

namespace regent::server {
namespace {

// ---- backup disk ----------------------------------------------------------------------------------------------------

// Notices that the disk of --backup-dir is missing. Its mount point still exists then, so backups would succeed, but stay on
// the machine that they are meant to outlive.
//
// After a backup to a separate disk, the member creates a *marker* with a unique name beside the backups, and records the
// marker's path in <data-dir>/member/backup-disk. Both are files of storage/disk/checked_file.h. Further backups into that
// folder need the marker. An operator accepts another disk by deleting the record.
//
// A directory on the disk of the data or of the system gets no marker, so an operator can empty it, or mount a disk there.
//
// All functions block while a disk does not respond.

struct BackupPlaces {
  std::string backups;  // the absolute path of the member's folder in --backup-dir
  std::string member;   // <data-dir>/member
};

// The path of the marker. nullopt: none is recorded, or it belongs to an earlier --backup-dir or --name.
absl::StatusOr<std::optional<std::string>> ReadMarkerPath(storage::Files& files, const BackupPlaces& places) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> line,
                          storage::PeekCheckedFile(files, places.member, layout::kBackupDisk));
  if (!line.has_value() || storage::ParentOf(*line) != places.backups) return std::nullopt;
  return line->substr(0, line->size() - 1);
}

bool AreOnDifferentDisks(const std::string& one, const std::string& other) {
  struct stat first {};
  struct stat second {};
  return stat(one.c_str(), &first) == 0 && stat(other.c_str(), &second) == 0 && first.st_dev != second.st_dev;
}

// FailedPrecondition, with advice: the marker is missing, or /etc/fstab lists a disk for the backups that is not mounted.
absl::Status CheckBackupDisk(storage::Files& files, const BackupPlaces& places) {
  REGENT_RETURN_IF_ERROR(CheckMountTable(places.backups, "/etc/fstab"));
  const std::string record = layout::In(places.member, layout::kBackupDisk);
  const absl::StatusOr<std::optional<std::string>> marker = ReadMarkerPath(files, places);
  if (absl::IsDataLoss(marker.status())) {
    return absl::FailedPreconditionError(
        std::format("{} is damaged: check that the disk for the backups is mounted, and delete that file", record));
  }
  REGENT_RETURN_IF_ERROR(marker.status());
  if (!marker->has_value()) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(**marker));
  if (exists) return absl::OkStatus();
  return absl::FailedPreconditionError(std::format(
      "the disk with the earlier backups is missing at {}: mount it. If you have changed the disk or moved the "
      "backups on purpose, delete {}",
      storage::ParentOf(places.backups), record));
}

// Call it after each backup. `unique` names the marker if a new one is needed.
absl::Status RememberBackupDisk(storage::Files& files, const BackupPlaces& places, uint64_t unique) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> marker, ReadMarkerPath(files, places));
  const bool is_separate =
      AreOnDifferentDisks(places.backups, places.member) && AreOnDifferentDisks(places.backups, "/");
  if (marker.has_value() || !is_separate) return absl::OkStatus();
  const std::string name = std::format("disk-{}", unique);
  REGENT_RETURN_IF_ERROR(
      storage::ReplaceCheckedFile(files, places.backups, name, "Regent recognizes this disk by this file.\n"));
  return storage::ReplaceCheckedFile(files, places.member, layout::kBackupDisk,
                                     layout::In(places.backups, name) + "\n");
}

// ---- directory backups ----------------------------------------------------------------------------------------------

constexpr int kNiceness = 10;
constexpr Duration kAfterStart = std::chrono::seconds(10);
constexpr Duration kAfterFailure = std::chrono::minutes(5);
constexpr Duration kListAgain = std::chrono::seconds(2);
constexpr Duration kCatchUpMax = std::chrono::seconds(1);  // how long a slow disk may exceed the rate afterwards

std::string MessageOf(const absl::Status& status) { return std::string(status.message()); }

}  // namespace

DirectoryBackups::DirectoryBackups(Options options, storage::Files& files, storage::StateMachine& state_machine,
                                   Metrics& metrics)
    : options_(std::move(options)),
      folder_(std::filesystem::absolute(options_.directory).string() + "/" + options_.source.member_name),
      files_(files),
      state_machine_(state_machine),
      metrics_(metrics),
      status_{
          .backups = {}, .failure = "", .unknown = "the directory " + options_.directory + " has not been read yet"},
      watch_(options_.patience, [this] { OnHang(); }),
      thread_("backup", 1, kNiceness) {
  thread_.Post([this] { ReadExisting(); });
}

void DirectoryBackups::Start() {
  metrics_.regent_backup_interval_seconds.Set(std::chrono::duration<double>(options_.interval).count());
  thread_.Post([this] { PlanFirst(); });
}

bool DirectoryBackups::Stop(Duration patience) {
  {
    const MutexLock lock(mutex_);
    stopping_ = true;
    wake_.NotifyAll();
  }
  thread_.Post([this] {
    const MutexLock lock(mutex_);
    stopped_ = true;
    wake_.NotifyAll();
  });
  const MonotonicTime deadline = thread_.Now() + patience;
  {
    const MutexLock lock(mutex_);
    while (!stopped_ && thread_.Now() < deadline) wake_.WaitUntil(mutex_, deadline);
    if (!stopped_) return false;
  }
  thread_.Stop();
  return true;
}

BackupStatus DirectoryBackups::status() const {
  const MutexLock lock(mutex_);
  return status_;
}

void DirectoryBackups::Make(absl::AnyInvocable<void(absl::StatusOr<MadeBackup>)> done) {
  thread_.Post([this, done = std::move(done)]() mutable { Run(std::move(done)); });
}

// Only the wall clock tells how old the newest backup is. If the clock has jumped, the first backup is early or late by at
// most one interval.
void DirectoryBackups::PlanFirst() {
  ReadExisting();  // the disk may have been mounted since
  const std::vector<BackupSummary> existing = status().backups;
  if (existing.empty()) return PlanNext(kAfterStart);
  const int64_t newest = existing.back().unix_seconds;
  const Duration age = std::chrono::seconds(static_cast<int64_t>(options_.source.unix_seconds()) - newest);
  PlanNext(std::max(options_.interval - age, kAfterStart));
}

void DirectoryBackups::PlanNext(Duration delay) {
  thread_.Cancel(next_);
  if (options_.interval.count() == 0) return;
  next_ = thread_.PostAfter(std::min(delay, options_.interval), [this] { Run([](const auto&) {}); });
}

void DirectoryBackups::Run(absl::AnyInvocable<void(absl::StatusOr<MadeBackup>)> done) {
  absl::StatusOr<MadeBackup> made = MakeOne();
  if (absl::IsCancelled(made.status())) return done(std::move(made));  // the server stops
  Report(made);
  PlanNext(made.ok() ? options_.interval : kAfterFailure);
  done(std::move(made));
}

void DirectoryBackups::OnHang() {
  DeleteLinks(files_, options_.links);
  Report(NoResponse());
}

absl::Status DirectoryBackups::NoResponse() const {
  return absl::DeadlineExceededError("the disk of " + options_.directory + " does not respond");
}

void DirectoryBackups::Report(const absl::StatusOr<MadeBackup>& made) {
  if (!made.ok()) {
    LOG(ERROR) << "failed to back up the store" << Field("directory", folder_)
               << Field("error", MessageOf(made.status()));
    metrics_.regent_backup_failures_total.Increment();
    const MutexLock lock(mutex_);
    status_.failure = MessageOf(made.status());
    return;
  }
  LOG(INFO) << "backed up the store" << Field("backup", made->summary.path) << Field("revision", made->summary.revision)
            << Field("bytes", made->summary.bytes) << Field("copied-bytes", made->copied_bytes)
            << Field("took", std::to_string(made->took.count()) + "ms");
  metrics_.regent_backup_duration_seconds.Set(std::chrono::duration<double>(made->took).count());
  metrics_.regent_backup_size_bytes.Set(static_cast<double>(made->summary.bytes));
  metrics_.regent_backup_last_success_timestamp_seconds.Set(static_cast<double>(made->summary.unix_seconds));
  ReadExisting();
  const MutexLock lock(mutex_);
  status_.failure.clear();
}

absl::StatusOr<MadeBackup> DirectoryBackups::MakeOne() {
  REGENT_RETURN_IF_ERROR(Pace(0));
  const MonotonicTime begun = thread_.Now();
  watch_.Begin();
  const absl::Status usable = CheckDirectory();
  watch_.End();
  REGENT_RETURN_IF_ERROR(usable);
  REGENT_ASSIGN_OR_RETURN(const storage::BackupFacts facts,
                          LinkStore(options_.source, files_, state_machine_, options_.links));
  watch_.Begin();
  const absl::StatusOr<storage::WrittenBackup> written =
      storage::WriteBackup(files_, options_.links, folder_, facts, {.keep = options_.keep, .own_last = own_last_},
                           [this](size_t bytes) { return Pace(bytes); });
  if (written.ok()) RememberDisk();
  const bool has_responded = watch_.End();
  DeleteLinks(files_, options_.links);
  if (!has_responded && !written.ok()) return NoResponse();  // OnHang has deleted the links
  REGENT_RETURN_IF_ERROR(written.status());
  own_last_ = written->number;
  return MadeBackup{.summary = {.path = storage::BackupPath(folder_, written->number),
                                .unix_seconds = static_cast<int64_t>(facts.unix_seconds),
                                .revision = static_cast<int64_t>(facts.revision),
                                .bytes = written->bytes},
                    .copied_bytes = written->copied_bytes,
                    .took = std::chrono::duration_cast<std::chrono::milliseconds>(thread_.Now() - begun)};
}

absl::Status DirectoryBackups::CheckDirectory() const {
  REGENT_ASSIGN_OR_RETURN(const bool exists, files_.Exists(options_.directory));
  if (exists) return CheckBackupDisk(files_, {.backups = folder_, .member = options_.member_folder});
  return absl::NotFoundError("the directory " + options_.directory + " does not exist: create it, or mount its disk");
}

// The backup is complete either way, and the next one tries again.
void DirectoryBackups::RememberDisk() const {
  const auto microseconds = static_cast<uint64_t>(options_.source.unix_seconds() * 1e6);
  const absl::Status remembered =
      RememberBackupDisk(files_, {.backups = folder_, .member = options_.member_folder}, microseconds);
  LOG_IF(WARNING, !remembered.ok()) << "cannot remember the disk of the backups"
                                    << Field("error", MessageOf(remembered));
}

void DirectoryBackups::ReadExisting() {
  watch_.Begin();
  const absl::StatusOr<std::vector<BackupSummary>> existing = ListExisting();
  watch_.End();
  thread_.Cancel(next_list_);
  if (!existing.ok()) next_list_ = thread_.PostAfter(kListAgain, [this] { ReadExisting(); });
  if (existing.ok() && !existing->empty())
    metrics_.regent_backup_last_success_timestamp_seconds.Set(static_cast<double>(existing->back().unix_seconds));
  const MutexLock lock(mutex_);
  status_.backups = existing.value_or(std::vector<BackupSummary>());
  status_.unknown = MessageOf(existing.status());
}

absl::StatusOr<std::vector<BackupSummary>> DirectoryBackups::ListExisting() const {
  REGENT_RETURN_IF_ERROR(CheckDirectory());
  std::vector<BackupSummary> existing;
  const absl::StatusOr<std::vector<uint64_t>> numbers = storage::BackupNumbers(files_, folder_);
  if (absl::IsNotFound(numbers.status())) return existing;  // the first backup creates the folder
  REGENT_RETURN_IF_ERROR(numbers.status());
  for (const uint64_t number : *numbers) {
    const std::string path = storage::BackupPath(folder_, number);
    const absl::StatusOr<storage::Backup> backup = storage::ReadBackup(files_, path);
    if (absl::IsPermissionDenied(backup.status())) return backup.status();
    LOG_IF(WARNING, !backup.ok()) << "a backup cannot be used" << Field("error", MessageOf(backup.status()));
    // After a restore, the folder may have backups of the former cluster. The next backup fails then, and says so.
    if (!backup.ok() || backup->facts.cluster_id != options_.source.cluster_id) continue;
    existing.push_back({.path = path,
                        .unix_seconds = static_cast<int64_t>(backup->facts.unix_seconds),
                        .revision = static_cast<int64_t>(backup->facts.revision),
                        .bytes = backup->bytes()});
  }
  return existing;
}

// Limits the rate. Cancelled: the server stops.
absl::Status DirectoryBackups::Pace(size_t bytes) {
  if (!watch_.Progress()) return NoResponse();
  const std::chrono::duration<double> cost(static_cast<double>(bytes) / static_cast<double>(options_.bytes_per_second));
  next_read_ = std::max(next_read_, thread_.Now() - kCatchUpMax) + std::chrono::duration_cast<Duration>(cost);
  const MutexLock lock(mutex_);
  while (!stopping_ && thread_.Now() < next_read_) wake_.WaitUntil(mutex_, next_read_);
  return stopping_ ? absl::CancelledError("the server is stopping") : absl::OkStatus();
}

}  // namespace regent::server
