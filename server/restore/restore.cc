#include "server/restore/restore.h"

#include <openssl/rand.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <iostream>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>

#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/config/help.h"
#include "server/config/identity.h"
#include "server/config/peer_names.h"
#include "server/config/validate.h"
#include "server/config/version.h"
#include "server/restore/kine_file.h"
#include "server/restore/microk8s_archive.h"
#include "server/restore/new_node.h"
#include "server/restore/source_file.h"
#include "server/runtime/printable.h"
#include "server/runtime/system_error.h"
#include "server/runtime/terminal_line.h"
#include "server/runtime/time_text.h"
#include "storage/backup/backup_reader.h"
#include "storage/disk/etcd_guard.h"
#include "storage/disk/layout.h"
#include "storage/disk/posix_files.h"
#include "storage/engine/rocks_engine.h"
#include "storage/engine/rocks_reader.h"
#include "storage/etcd_file/bolt_format.h"
#include "storage/etcd_file/bolt_reader.h"
#include "storage/etcd_file/etcd_import.h"
#include "storage/etcd_file/sha256.h"
#include "storage/mvcc/key_tally.h"
#include "storage/state/detached_store.h"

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
        "member/snap/db, for which --skip-hash-check is needed");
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

absl::Status CheckDirectories(storage::Files& files, const NewNode& node) {
  const absl::StatusOr<std::vector<std::string>> names = files.List(node.data_dir);
  const bool is_free =
      absl::IsNotFound(names.status()) ||
      (names.ok() && std::all_of(names->begin(), names->end(), [&node](const std::string& name) {
         const bool is_log = name != layout::kMember && node.data_dir + "/" + name == node.wal_dir;
         // kube-apiserver may have mounted the directory of the socket. The log is checked below.
         return name == layout::kRestoring || name == layout::kLostAndFound || name == layout::kClient || is_log;
       }));
  if (!is_free) {
    return absl::FailedPreconditionError("data-dir \"" + node.data_dir + "\" not empty or could not be read" +
                                         (names.ok() ? "" : ": " + std::string(names.status().message())));
  }
  REGENT_RETURN_IF_ERROR(RefuseSecondBuild(node));
  if (node.wal_dir.empty()) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(RemoveUnfinishedLog(files, node));
  const absl::StatusOr<std::vector<std::string>> log = files.List(node.wal_dir);
  const bool was_interrupted = log.ok() && !log->empty() && HoldsNoLogYet(*log);
  if (was_interrupted || absl::IsNotFound(log.status())) return absl::OkStatus();
  return absl::FailedPreconditionError("wal-dir \"" + node.wal_dir + "\" exists");
}

// Checks the directories again, because checking a large snapshot file takes long enough for a second restore to begin.
absl::Status BuildUnlessTaken(storage::Files& files, const NewNode& node, FillStore fill) {
  REGENT_RETURN_IF_ERROR(CheckDirectories(files, node));
  return BuildNode(files, node, fill);
}

absl::StatusOr<NewNode> Describe(const Settings& settings, uint64_t incarnation) {
  // As with etcdutl: whoever restores three members and forgets the others' names must not get three clusters.
  const Settings defaults;
  if (!settings.self_healing && settings.name != defaults.name &&
      settings.initial_cluster == defaults.initial_cluster) {
    return absl::InvalidArgumentError("couldn't find local name \"" + settings.name +
                                      "\" in the initial cluster configuration: name all members of the restored "
                                      "cluster, for example --initial-cluster=" +
                                      settings.name + "=http://localhost:2380");
  }
  REGENT_RETURN_IF_ERROR(ValidateBootstrap(settings, SystemResolver()));
  REGENT_ASSIGN_OR_RETURN(const std::vector<BootstrapMember> named, ParseInitialCluster(InitialCluster(settings)));
  const std::string data_dir = DataDirectory(settings);
  NewNode node{.data_dir = data_dir,
               .wal_dir = IsDefaultLogPlace(settings.wal_dir, data_dir) ? "" : settings.wal_dir,
               .staging = layout::kRestoring,
               .facts = {.identity = {}, .name = settings.name, .incarnation = incarnation},
               .members = DeriveMembers(named, settings.initial_cluster_token)};
  node.facts.identity.cluster_id = DeriveClusterId(node.members);
  for (const api::Member& member : node.members) {
    if (member.name == settings.name) node.facts.identity.node_id = member.id;
  }
  return node;
}

// A random number that is not 0.
uint64_t DrawIncarnation() {
  uint64_t drawn = 0;
  CHECK_EQ(RAND_bytes(reinterpret_cast<unsigned char*>(&drawn), sizeof(drawn)), 1);
  return drawn | 1;
}

absl::StatusOr<std::shared_ptr<storage::Engine>> OpenRestoredStore(const std::string& directory, uint64_t generation) {
  return storage::OpenRocksEngine(directory, generation, {});
}

absl::Status NameSource(const absl::Status& status, const std::string& path, const std::string& expected) {
  if (!absl::IsDataLoss(status)) return status;
  return absl::DataLossError(
      Printable(path + " is damaged or incomplete, or is not " + expected + ": " + std::string(status.message())) +
      ". Copy or save it again");
}

// The functions Restore… build the member from the source, and return what they have restored, for the operator.

absl::StatusOr<std::string> RestoreKeys(const RestoreArguments& arguments, SourceKind kind, storage::Files& files,
                                        const NewNode& node) {
  const bool is_kine = kind == SourceKind::kKine;
  std::string restored;
  const auto fill = [&](const std::string& directory,
                        uint64_t generation) -> absl::StatusOr<std::shared_ptr<storage::Engine>> {
    REGENT_ASSIGN_OR_RETURN(const uint64_t free_bytes, files.FreeBytes(node.data_dir));
    REGENT_ASSIGN_OR_RETURN(std::shared_ptr<storage::Engine> engine, OpenRestoredStore(directory, generation));
    KeyImport import(*engine, free_bytes);
    REGENT_ASSIGN_OR_RETURN(const int64_t newest,
                            (is_kine ? ReadKineFile : ReadMicroK8sArchive)(arguments.source, import));
    REGENT_ASSIGN_OR_RETURN(const int64_t revision, import.Finish(newest, arguments.bump_revision));
    restored = "revision " + std::to_string(revision) + " with " + std::to_string(import.keys()) + " keys";
    return engine;
  };
  REGENT_RETURN_IF_ERROR(NameSource(BuildUnlessTaken(files, node, fill), arguments.source,
                                    is_kine ? "a database of kine" : "an archive of microk8s dbctl backup"));
  return restored;
}

absl::StatusOr<std::string> RestoreSnapshot(const RestoreArguments& arguments, SourceKind kind, storage::Files& source,
                                            storage::Files& files, const NewNode& node) {
  absl::StatusOr<std::unique_ptr<storage::File>> opened =
      kind == SourceKind::kSnapshot ? source.Open(arguments.source, storage::OpenMode::kExisting)
                                    : UnpackSnapshot(arguments.source, kind, files, node.data_dir);
  REGENT_RETURN_IF_ERROR(NameSource(opened.status(), arguments.source, "a compressed snapshot"));
  const std::unique_ptr<storage::File> file = *std::move(opened);
  REGENT_RETURN_IF_ERROR(CheckSnapshotHash(*file, arguments));
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::BoltReader> reader, storage::BoltReader::Open(*file));
  storage::EtcdImportResult result;
  const auto fill = [&](const std::string& directory,
                        uint64_t generation) -> absl::StatusOr<std::shared_ptr<storage::Engine>> {
    REGENT_ASSIGN_OR_RETURN(const uint64_t free_bytes, files.FreeBytes(node.data_dir));
    REGENT_ASSIGN_OR_RETURN(std::shared_ptr<storage::Engine> engine, OpenRestoredStore(directory, generation));
    const Progress progress(reader->size_bytes());
    const storage::EtcdImportOptions options{
        .bump_revision = arguments.bump_revision,
        .free_bytes = free_bytes,
        .progress = [&progress](uint64_t bytes) { progress.Show("restoring", bytes); },
        .version = std::string(kRegentVersion)};
    REGENT_ASSIGN_OR_RETURN(result, storage::ImportEtcdFile(*reader, *engine, options));
    return engine;
  };
  REGENT_RETURN_IF_ERROR(BuildUnlessTaken(files, node, fill));
  return "revision " + std::to_string(result.revision) + " with " + std::to_string(result.versions) +
         " versions of keys";
}

// Reads every value. A backup has the damage that a file of the store had when it was copied, and its checksums fit.
absl::Status CheckStore(const std::string& directory, const storage::FoundBackup& found) {
  const Progress progress(found.backup.bytes());
  uint64_t bytes = 0;
  absl::Status status;
  if (const auto store = storage::RocksReader::Open(directory); store.ok()) {
    status = storage::ForEachTallied(**store, [&](std::string_view row, std::string_view value) {
      const uint64_t before = std::exchange(bytes, bytes + row.size() + value.size());
      if (bytes / kReadBytes != before / kReadBytes) progress.Show("checking", bytes);
      return absl::OkStatus();
    });
  } else {
    status = store.status();
  }
  if (status.ok()) return status;
  return absl::DataLossError("the store was damaged before " + found.path + " was made (" +
                             std::string(status.message()) + "): restore an older backup, or one of another member");
}

absl::StatusOr<std::string> RestoreBackup(const storage::FoundBackup& found, int64_t bump_revision,
                                          storage::Files& source, storage::Files& files, const NewNode& node) {
  int64_t revision = 0;
  const auto fill = [&](const std::string& directory,
                        uint64_t generation) -> absl::StatusOr<std::shared_ptr<storage::Engine>> {
    const Progress progress(found.backup.bytes());
    REGENT_RETURN_IF_ERROR(storage::CopyStore(source, found, files, directory,
                                              [&](uint64_t bytes) { progress.Show("restoring", bytes); }));
    REGENT_RETURN_IF_ERROR(CheckStore(directory, found));
    REGENT_ASSIGN_OR_RETURN(std::shared_ptr<storage::Engine> engine, OpenRestoredStore(directory, generation));
    REGENT_ASSIGN_OR_RETURN(revision, storage::DetachStore(*engine, bump_revision));
    return engine;
  };
  REGENT_RETURN_IF_ERROR(BuildUnlessTaken(files, node, fill));
  const std::string time = TimeText(found.backup.facts.unix_seconds);
  return "revision " + std::to_string(revision) + " from the backup " + found.path + " of " + time;
}

absl::StatusOr<std::string> RestoreFile(const RestoreArguments& arguments, storage::Files& source,
                                        storage::Files& files, const NewNode& node) {
  const SourceKind kind = KindOfSource(arguments.source);
  const bool has_keys = kind == SourceKind::kKine || kind == SourceKind::kMicroK8s;
  return has_keys ? RestoreKeys(arguments, kind, files, node) : RestoreSnapshot(arguments, kind, source, files, node);
}

// If root restores into a directory of the server's user, this user gets the new files.
absl::Status GiveToOwner(const NewNode& node) {
  struct stat owner {};
  if (geteuid() != 0 || stat(node.data_dir.c_str(), &owner) != 0 || owner.st_uid == 0) return absl::OkStatus();
  for (const std::string& top : {node.data_dir, node.wal_dir}) {
    std::error_code error;
    std::vector<std::filesystem::path> paths;
    for (std::filesystem::recursive_directory_iterator one(top, error), end; one != end; one.increment(error))
      paths.push_back(*one);
    // The directories come last, so that their new owner cannot replace a part of a path meanwhile.
    std::ranges::reverse(paths);
    if (!top.empty()) paths.emplace_back(top);
    for (const std::filesystem::path& path : paths) {
      struct stat facts {};
      if (lstat(path.c_str(), &facts) != 0 || facts.st_uid != 0 || (!S_ISDIR(facts.st_mode) && facts.st_nlink > 1))
        continue;
      if (lchown(path.c_str(), owner.st_uid, owner.st_gid) == 0) continue;
      return absl::PermissionDeniedError("cannot give " + path.string() + " to the owner of " + node.data_dir + ": " +
                                         SystemError(errno));
    }
  }
  return absl::OkStatus();
}

absl::Status List(const std::string& directory) {
  storage::ReadOnlyPosixFiles source;
  REGENT_ASSIGN_OR_RETURN(const std::vector<storage::FoundBackup> backups, storage::ListBackups(source, directory));
  if (backups.empty()) return absl::NotFoundError("there is no backup in " + directory);
  for (const auto& [path, backup, folders] : backups) {
    std::cout << TimeText(static_cast<int64_t>(backup.facts.unix_seconds)) << "  revision " << backup.facts.revision
              << "  " << path << "\n";
  }
  return absl::OkStatus();
}

absl::Status Restore(const RestoreArguments& arguments, uint64_t incarnation) {
  if (arguments.list) return List(arguments.source);
  REGENT_ASSIGN_OR_RETURN(const NewNode node, Describe(arguments.settings, incarnation));
  storage::ReadOnlyPosixFiles source;
  storage::PosixFiles files;
  REGENT_RETURN_IF_ERROR(CheckDirectories(files, node));
  REGENT_ASSIGN_OR_RETURN(const std::optional<storage::FoundBackup> found,
                          storage::FindBackup(source, arguments.source));
  if (found.has_value() && found->folders > 1) {
    return absl::InvalidArgumentError(
        arguments.source + " has backups of " + std::to_string(found->folders) +
        " servers, perhaps of different clusters. Name the backup to restore. The newest is " + found->path +
        ", and regent restore --list shows all");
  }
  if (found.has_value() && found->path != arguments.source && node.members.size() > 1) {
    return absl::InvalidArgumentError(
        "all members must restore the same backup, and the newest one in " + arguments.source +
        " may soon be another one. Name it on every member: regent restore " + found->path);
  }
  const bool had_directory = files.Exists(node.data_dir).value_or(true);
  const absl::StatusOr<std::string> restored = found.has_value()
                                                   ? RestoreBackup(*found, arguments.bump_revision, source, files, node)
                                                   : RestoreFile(arguments, source, files, node);
  if (!restored.ok() && !had_directory) files.RemoveEmptyFolder(node.data_dir).IgnoreError();
  REGENT_RETURN_IF_ERROR(restored.status());
  REGENT_RETURN_IF_ERROR(PutInPlace(files, node));
  const std::string wal_dir = node.wal_dir.empty() ? layout::DefaultLogFolder(node.data_dir) : node.wal_dir;
  REGENT_RETURN_IF_ERROR(storage::KeepEtcdOut(files, {.data = node.data_dir, .wal = wal_dir}).status());
  REGENT_RETURN_IF_ERROR(GiveToOwner(node));
  std::cout << "restored " << *restored << " to " << node.data_dir << "\n";
  return absl::OkStatus();
}

}  // namespace

int RunRestore(const std::vector<std::string>& words) {
  const ParsedRestore parsed = ParseRestore(words);
  if (parsed.help) {
    std::cout << RestoreHelp();
    return 0;
  }
  if (!parsed.arguments.has_value()) {
    std::cerr << UsageErrorText("restore", parsed.error);
    return 2;
  }
  const absl::Status status = Restore(*parsed.arguments, DrawIncarnation());
  if (status.ok()) return 0;
  std::cerr << "regent restore: " << status.message() << "\n";
  return 1;
}

}  // namespace regent::server
