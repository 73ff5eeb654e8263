#include "server/startup/restore/source_import.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/strings/str_replace.h"
#include "api/contract/status_macros.h"
#include "server/base/config/version.h"
#include "server/base/runtime/allocation_cache.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/terminal_line.h"
#include "server/base/runtime/time_text.h"
#include "server/startup/restore/kine_file.h"
#include "server/startup/restore/microk8s_archive.h"
#include "server/startup/restore/source_file.h"
#include "server/startup/restore/take_over.h"
#include "storage/cluster/archive_rows.h"
#include "storage/cluster/archived_settings.h"
#include "storage/cluster/move_rows.h"
#include "storage/disk/formats.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"
#include "storage/disk/posix_files.h"
#include "storage/engine/rocks_engine.h"
#include "storage/engine/rocks_reader.h"
#include "storage/etcd_file/bolt_format.h"
#include "storage/etcd_file/bolt_reader.h"
#include "storage/etcd_file/etcd_import.h"
#include "storage/etcd_file/sha256.h"
#include "storage/log/log_inspection.h"
#include "storage/mvcc/counters.h"
#include "storage/mvcc/key_tally.h"
#include "storage/state/state_machine.h"

namespace regent::server {
namespace {

constexpr size_t kReadBytes = 1 << 20;

// Shows how much of the data is processed.
class Progress {
 public:
  explicit Progress(uint64_t total) : total_(std::max<uint64_t>(total, 1)) {}
  void Show(std::string_view what, uint64_t bytes) const {
    line_.Show(std::string(what) + " " + std::to_string(std::min<uint64_t>(bytes * 100 / total_, 100)) + " % of " +
               std::to_string(total_ >> 20) + " MiB");
  }

 private:
  const uint64_t total_;
  const TerminalLine line_;
};

// As Go prints a slice of bytes.
std::string Numbers(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) {
    text += (text.empty() ? "" : " ") + std::to_string(static_cast<unsigned char>(byte));
  }
  return "[" + text + "]";
}

absl::Status CheckSnapshotHash(storage::File& file, const RestoreArguments& arguments) {
  if (arguments.skip_hash_check) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const uint64_t size, file.Size());
  if (size % 512 != storage::bolt::kSnapshotHashBytes) {
    return absl::DataLossError(
        "snapshot missing hash but --skip-hash-check=false: the file is incomplete, or it is a copy of etcd's "
        "member/snap/db, for which --skip-hash-check is needed. It is not the site file of an archive, either");
  }
  const Progress progress(size);
  storage::Sha256 hash;
  std::string buffer;
  for (uint64_t offset = 0, end = size - storage::bolt::kSnapshotHashBytes; offset < end; offset += buffer.size()) {
    buffer.resize(std::min<uint64_t>(kReadBytes, end - offset));
    REGENT_ASSIGN_OR_RETURN(const size_t read, file.ReadAt(offset, buffer.data(), buffer.size()));
    if (read != buffer.size()) return absl::DataLossError(file.path() + " became shorter while it was read");
    hash.Add(buffer);
    progress.Show("checking", offset);
  }
  std::string expected(storage::bolt::kSnapshotHashBytes, '\0');
  REGENT_RETURN_IF_ERROR(file.ReadAt(size - expected.size(), expected.data(), expected.size()).status());
  const std::string got = hash.Finish();
  if (got == expected) return absl::OkStatus();
  return absl::DataLossError("expected sha256 " + Numbers(expected) + ", got " + Numbers(got) +
                             ": the snapshot file is damaged or incomplete");
}

// Reads every value. A backup has the damage that a file of the store had when it was copied, and its checksums fit.
absl::Status CheckStore(const std::string& directory, const storage::FoundBackup& found) {
  const Progress progress(found.backup.bytes());
  uint64_t bytes = 0;
  absl::Status status = ReadRocksRows(directory, [&](std::string_view row, std::string_view value) {
    const uint64_t before = std::exchange(bytes, bytes + row.size() + value.size());
    if (bytes / kReadBytes != before / kReadBytes) progress.Show("checking", bytes);
    return absl::OkStatus();
  });
  if (status.ok()) return status;
  return absl::DataLossError("the store was damaged before " + found.path + " was made (" +
                             std::string(status.message()) + "): restore an older backup, or one of another member");
}

absl::StatusOr<ImportedStore> OpenRestoredStore(const ImportTarget& target, storage::RocksOptions options = {}) {
  options.before_table = CacheAllocationsOfThisThread;
  ImportedStore store;
  REGENT_ASSIGN_OR_RETURN(store.engine, storage::OpenRocksEngine(target.directory, target.generation, options));
  return store;
}

// For a copy of a member's store.
void ReadFormerCluster(ImportedStore& store) {
  std::string counters;
  store.engine->Get(storage::kCountersRow, &counters);
  store.revision = counters.empty() ? 1 : storage::DecodeCounters(counters).revision;
  store.former = {.settings = storage::ReadArchivedSettings(*store.engine, storage::kCommandFormatNewest),
                  .timeline = storage::LoadArchive(*store.engine).timeline};
  store.summary = "revision " + std::to_string(store.revision);
  storage::MoveRecord move;
  if (std::string row; store.engine->Get(storage::kMoveStateRow, &row))
    store.is_incomplete = !storage::ParseMoveRow(storage::kMoveStateRow, row, move) || !move.state.TakesWrites();
  if (store.is_incomplete) {
    store.warnings.emplace_back(
        "this copy dates from a live migration, while etcd or kine took the writes. That server may have later ones, "
        "and must never serve beside the restored cluster");
  }
  if (store.former.timeline == 0) return;
  store.warnings.emplace_back(
      "the former cluster had an archive, which may be newer than this backup. The restored one has none until you "
      "run regent archive start with its site file");
}

absl::Status NameSource(const absl::Status& status, const std::string& path, const std::string& expected) {
  if (!absl::IsDataLoss(status)) return status;
  return absl::DataLossError(path + " is damaged or incomplete, or is not " + expected + ": " +
                             std::string(status.message()) + ". Copy or save it again");
}

absl::StatusOr<ImportedStore> ImportKeys(const RestoreSource& source, const ImportTarget& target) {
  const bool is_kine = source.kind == SourceKind::kKine;
  REGENT_ASSIGN_OR_RETURN(const uint64_t free_bytes, storage::PosixFiles().FreeBytes(target.scratch));
  REGENT_ASSIGN_OR_RETURN(ImportedStore store, OpenRestoredStore(target));
  KeyImport import(*store.engine, free_bytes);
  const absl::StatusOr<int64_t> newest = is_kine
                                             ? ReadKineFile(source.path, target.scratch, import, store.warnings)
                                             : ReadMicroK8sArchive(source.path, source.inner, import, store.warnings);
  REGENT_RETURN_IF_ERROR(NameSource(newest.ok() ? import.Finish(*newest) : newest.status(), source.path,
                                    is_kine ? "a database of kine" : "an archive of microk8s dbctl backup"));
  store.revision = import.revision() - 1;  // Finish has added one
  store.summary = "revision " + std::to_string(store.revision) + " with " + KeyCountText(import.keys());
  store.is_incomplete = import.is_incomplete() || source.inner.ends_with(".migrated");
  return store;
}

absl::StatusOr<ImportedStore> ImportSnapshot(const std::string& path, const RestoreArguments& arguments,
                                             const ImportTarget& target) {
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file,
                          storage::ReadOnlyPosixFiles().Open(path, storage::OpenMode::kExisting));
  REGENT_RETURN_IF_ERROR(CheckSnapshotHash(*file, arguments));
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::BoltReader> reader, storage::BoltReader::Open(*file));
  REGENT_ASSIGN_OR_RETURN(const uint64_t free_bytes, storage::PosixFiles().FreeBytes(target.scratch));
  REGENT_ASSIGN_OR_RETURN(ImportedStore store, OpenRestoredStore(target));
  const Progress progress(reader->size_bytes());
  const storage::EtcdImportOptions options{
      .free_bytes = free_bytes,
      .progress = [&progress](uint64_t bytes) { progress.Show("restoring", bytes); },
      .version = std::string(kRegentVersion)};
  REGENT_ASSIGN_OR_RETURN(const storage::EtcdImportResult result,
                          storage::ImportEtcdFile(*reader, *store.engine, options));
  store.revision = result.revision;
  store.summary =
      "revision " + std::to_string(result.revision) + " with " + std::to_string(result.versions) + " versions of keys";
  return store;
}

absl::StatusOr<ImportedStore> ImportStoppedEtcd(const std::string& path, const ImportTarget& target) {
  storage::ReadOnlyPosixFiles files;
  if (files.Exists(layout::In(layout::MemberFolder(path), layout::kIdentity)).value_or(false)) {
    return absl::InvalidArgumentError(
        path + " is a data directory of Regent, not a backup. Start Regent with it, or restore a snapshot");
  }
  REGENT_ASSIGN_OR_RETURN(const uint64_t free_bytes, files.FreeBytes(target.scratch));
  REGENT_ASSIGN_OR_RETURN(ImportedStore store, OpenRestoredStore(target));
  const absl::StatusOr<size_t> members =
      ImportEtcdDirectory(path, store.engine, {.free_bytes = free_bytes, .version = std::string(kRegentVersion)});
  if (!members.ok()) {
    return absl::Status(members.status().code(), "cannot restore the data of the etcd server in " + path + ": " +
                                                     std::string(members.status().message()));
  }
  ReadFormerCluster(store);
  if (*members > 1) {
    store.warnings.push_back(path + " belongs to one of " + std::to_string(*members) +
                             " members, and ends at revision " + std::to_string(store.revision) +
                             ". If the others ran longer, their later writes are lost. Use the directory of the member "
                             "that stopped last, and the same one for all new members");
  }
  return store;
}

absl::Status CopyFiles(const std::string& from, const std::string& to) {
  std::error_code error;
  std::filesystem::copy(from, to, error);
  if (error) return absl::InternalError("cannot copy " + from + " to " + to + ": " + error.message());
  storage::PosixFiles files;
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(to));
  for (const std::string& name : names) {
    REGENT_ASSIGN_OR_RETURN(const auto file, files.Open(layout::In(to, name), storage::OpenMode::kExisting));
    REGENT_RETURN_IF_ERROR(file->SyncData());
  }
  return files.SyncFolder(to);
}

// As a recovery, it takes every entry for committed.
absl::Status ReplayLog(const std::string& directory, const std::shared_ptr<storage::Engine>& engine) {
  storage::ReadOnlyPosixFiles files;
  REGENT_ASSIGN_OR_RETURN(const auto log, storage::LogInspection::Open(files, directory, std::nullopt));
  REGENT_ASSIGN_OR_RETURN(const auto store, storage::StateMachine::Open(engine, {}));
  return log->ForEach([&store](const raft::Entry& entry) {
    if (entry.index > store->applied()) store->Apply({&entry, 1}, nullptr);
    return absl::OkStatus();
  });
}

// The source: a data directory of Regent, or its member/ under any name. nullopt: it is neither, or a server could start with it.
absl::StatusOr<std::optional<ImportedStore>> ImportStranded(const RestoreArguments& arguments,
                                                            const ImportTarget& target) {
  const std::string &path = arguments.source, &wal_dir = arguments.source_wal_dir;
  storage::ReadOnlyPosixFiles files;
  const bool is_aside = files.Exists(layout::In(path, layout::kStorePointer)).value_or(false);
  const std::string member = is_aside ? path : layout::MemberFolder(path);
  if (!files.Exists(layout::In(member, layout::kStorePointer)).value_or(false)) return std::nullopt;
  const auto lock = files.Lock(layout::In(member, layout::kLock));
  if (absl::IsFailedPrecondition(lock.status()))
    return absl::FailedPreconditionError("a server uses the data directory " + path + ": stop it first");
  REGENT_RETURN_IF_ERROR(lock.status());
  REGENT_ASSIGN_OR_RETURN(
      const std::optional<StrandedStore> found,
      FindStrandedStore(files, {.data_dir = path, .wal_dir = wal_dir, .is_aside = is_aside}, ReadRocksRows));
  if (!found.has_value()) return std::nullopt;
  if (!wal_dir.empty() && found->sound_log.empty()) {
    return absl::FailedPreconditionError("--source-wal-dir " + wal_dir +
                                         " has no intact log that continues the store " + found->path +
                                         ". Check the path, or leave the flag out to restore only the store");
  }
  REGENT_RETURN_IF_ERROR(CopyFiles(found->path, target.directory));
  REGENT_ASSIGN_OR_RETURN(ImportedStore store, OpenRestoredStore(target));
  if (!found->sound_log.empty()) REGENT_RETURN_IF_ERROR(ReplayLog(found->sound_log, store.engine));
  if (found->sound_log.empty())
    store.warnings = {
        "only the store is restored, without the log: " + found->problem,
        "if the server had a separate --wal-dir, and its log is intact, restore again with --source-wal-dir"};
  store.warnings.push_back(MissingWritesText(found->end, found->known));
  store.is_incomplete = found->known.index > found->end.index;
  ReadFormerCluster(store);
  store.summary += " from the store " + found->path;
  return store;
}

absl::StatusOr<ImportedStore> ImportUnpackedBackup(const RestoreSource& source, const ImportTarget& target) {
  // A server may still write to a directory, so the command's rules for choosing a backup must apply.
  if (source.path == source.shown)
    return absl::InvalidArgumentError("name the directory of the backups: regent restore " + source.path);
  storage::ReadOnlyPosixFiles files;
  REGENT_ASSIGN_OR_RETURN(const std::optional<storage::FoundBackup> found, storage::FindBackup(files, source.path));
  if (!found.has_value()) return absl::NotFoundError("there is no backup in " + source.path);
  return ImportBackup(*found, target);
}

absl::StatusOr<ImportedStore> ImportByKind(const RestoreSource& source, const RestoreArguments& arguments,
                                           const ImportTarget& target) {
  if (source.kind == SourceKind::kSnapshot) return ImportSnapshot(source.path, arguments, target);
  if (source.kind == SourceKind::kEtcdDirectory) return ImportStoppedEtcd(source.path, target);
  if (source.kind == SourceKind::kBackups) return ImportUnpackedBackup(source, target);
  return ImportKeys(source, target);
}

}  // namespace

absl::Status ReadRocksRows(const std::string& store, RowVisitor visit) {
  REGENT_ASSIGN_OR_RETURN(const auto reader, storage::RocksReader::Open(store));
  return storage::ForEachTallied(*reader, visit);
}

absl::StatusOr<ImportedStore> ImportBackup(const storage::FoundBackup& found, const ImportTarget& target) {
  storage::ReadOnlyPosixFiles source;
  storage::PosixFiles files;
  const Progress progress(found.backup.bytes());
  REGENT_RETURN_IF_ERROR(storage::CopyStore(source, found, files, target.directory,
                                            [&](uint64_t bytes) { progress.Show("restoring", bytes); }));
  REGENT_RETURN_IF_ERROR(CheckStore(target.directory, found));
  REGENT_ASSIGN_OR_RETURN(ImportedStore store, OpenRestoredStore(target));
  ReadFormerCluster(store);
  store.time = static_cast<int64_t>(found.backup.facts.unix_seconds);
  store.summary += " from the backup " + found.path + " of " + TimeText(store.time);
  return store;
}

absl::StatusOr<ImportedStore> ImportPlannedState(const storage::ArchiveSource& source, const storage::RestorePlan& plan,
                                                 const ImportTarget& target) {
  storage::PosixFiles files;
  REGENT_ASSIGN_OR_RETURN(ImportedStore store, OpenRestoredStore(target, {.is_filled_in_order = true}));
  REGENT_ASSIGN_OR_RETURN(const storage::ImportedArchive imported,
                          storage::ImportArchive(source, plan, {files, target.scratch + "/sorted"}, *store.engine,
                                                 std::string(kRegentVersion)));
  store.former = {.settings = imported.settings, .timeline = plan.restore_points.back().log.id.timeline};
  store.summary = "revision " + std::to_string(plan.revision) +
                  (plan.time == 0 ? "" : " of " + storage::SecondText(plan.time)) + " with " +
                  KeyCountText(imported.keys) + " from timeline " + storage::ToHex(plan.history);
  store.warnings = plan.warnings;
  store.warnings.insert(store.warnings.end(), imported.warnings.begin(), imported.warnings.end());
  return store;
}

absl::StatusOr<ImportedStore> ImportSource(const RestoreArguments& arguments, const ImportTarget& target) {
  REGENT_ASSIGN_OR_RETURN(std::optional<ImportedStore> stranded, ImportStranded(arguments, target));
  if (stranded.has_value()) return *std::move(stranded);
  if (!arguments.source_wal_dir.empty()) {
    return absl::InvalidArgumentError(
        "--source-wal-dir is only for a data directory of Regent with which no server can start, and " +
        arguments.source +
        " is not one. Leave the flag out, or start the server with that directory and its --wal-dir");
  }
  REGENT_ASSIGN_OR_RETURN(const RestoreSource source, LocateSource(arguments.source, target.scratch));
  // The operator knows the files by their names in the archive.
  const bool is_unpacked = source.path.starts_with(target.scratch);
  const auto shown = [&](absl::string_view text) {
    return is_unpacked ? absl::StrReplaceAll(text, {{source.path, source.shown}}) : std::string(text);
  };
  const bool is_contained = source.shown != arguments.source;
  absl::StatusOr<ImportedStore> store = ImportByKind(source, arguments, target);
  if (!store.ok()) {
    const std::string file = is_contained && source.kind == SourceKind::kSnapshot ? source.shown + ": " : "";
    return absl::Status(store.status().code(), file + shown(store.status().message()));
  }
  store->summary = shown(store->summary);
  if (is_contained && source.kind != SourceKind::kBackups) store->summary += " from " + source.shown;
  for (std::string& warning : store->warnings) warning = shown(warning);
  store->warnings.insert(store->warnings.begin(), source.warnings.begin(), source.warnings.end());
  return store;
}

}  // namespace regent::server
