#include "server/startup/restore/restore.h"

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
#include "server/base/bucket/site_files.h"
#include "server/base/config/help.h"
#include "server/base/config/identity.h"
#include "server/base/config/peer_names.h"
#include "server/base/config/validate.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/system_error.h"
#include "server/base/runtime/time_text.h"
#include "server/startup/restore/new_node.h"
#include "server/startup/restore/restorer.h"
#include "storage/backup/backup_reader.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/etcd_guard.h"
#include "storage/disk/layout.h"
#include "storage/disk/posix_files.h"
#include "storage/disk/stored_mode.h"
#include "storage/engine/rocks_engine.h"

namespace regent::server {
namespace {

absl::Status CheckDirectories(storage::Files& files, const NewNode& node) {
  const absl::StatusOr<std::vector<std::string>> names = files.List(node.data_dir);
  const bool is_free =
      absl::IsNotFound(names.status()) ||
      (names.ok() && std::all_of(names->begin(), names->end(), [&node](const std::string& name) {
         const bool is_log = name != layout::kMember && node.data_dir + "/" + name == node.wal_dir;
         // An interrupted restore may have stored the mode.
         if (name == layout::kMode || name == layout::kMode + std::string(layout::kReplacementSuffix)) return true;
         // kube-apiserver may have mounted the directory of the socket. The log is checked below.
         return name == layout::kRestoring || name == layout::kLostAndFound || name == layout::kClient || is_log;
       }));
  if (!is_free) {
    return absl::FailedPreconditionError(
        "data-dir \"" + node.data_dir + "\" not empty or could not be read" +
        (names.ok() ? ": it has files. Stop the server and move them aside, or choose another --data-dir"
                    : ": " + std::string(names.status().message())));
  }
  REGENT_RETURN_IF_ERROR(RefuseSecondBuild(node));
  if (node.wal_dir.empty()) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(RemoveUnfinishedLog(files, node));
  const absl::StatusOr<std::vector<std::string>> log = files.List(node.wal_dir);
  const bool was_interrupted = log.ok() && !log->empty() && HoldsNoLogYet(*log);
  if (was_interrupted || absl::IsNotFound(log.status())) return absl::OkStatus();
  return absl::FailedPreconditionError("wal-dir \"" + node.wal_dir + "\" exists");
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

// The directories that a build creates on the way to the data and the log. Each comes before its parent.
std::vector<std::string> MissingDirectories(storage::Files& files, const NewNode& node) {
  std::vector<std::string> missing;
  for (std::filesystem::path path : {node.wal_dir, node.data_dir}) {
    for (; path.has_relative_path() && !files.Exists(path).value_or(true); path = path.parent_path())
      missing.push_back(path);
  }
  return missing;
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

absl::Status HandOver(const NewNode& node) {
  storage::PosixFiles files;
  const std::string wal_dir = node.wal_dir.empty() ? layout::DefaultLogFolder(node.data_dir) : node.wal_dir;
  REGENT_RETURN_IF_ERROR(storage::KeepEtcdOut(files, {.data = node.data_dir, .wal = wal_dir}).status());
  return GiveToOwner(node);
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

absl::Status CompleteNode(storage::Files& files, const NewNode& node, const Settings& settings) {
  // The mode comes first: without it, a server would offer the data to every local user.
  REGENT_RETURN_IF_ERROR(storage::StoreSelfHealing(files, node.data_dir, settings.self_healing));
  REGENT_RETURN_IF_ERROR(PutInPlace(files, node));
  return HandOver(node);
}

// Unpacked files are in the staging directory, so they are removed with it after an error or an interruption.
absl::Status CreateNode(Restorer& restorer, const NewNode& node, const Settings& settings) {
  storage::PosixFiles files;
  std::string summary;
  const auto fill = [&](const std::string& directory,
                        uint64_t generation) -> absl::StatusOr<std::shared_ptr<storage::Engine>> {
    const std::string scratch = layout::In(node.data_dir, layout::kRestoring) + "/unpacked";
    REGENT_ASSIGN_OR_RETURN(const ImportedStore store, restorer.Build({directory, generation, scratch}));
    summary = store.summary;
    return store.engine;
  };
  REGENT_RETURN_IF_ERROR(CheckDirectories(files, node));  // again, because a second restore may have begun
  const std::vector<std::string> missing = MissingDirectories(files, node);
  if (absl::Status built = BuildNode(files, node, fill); !built.ok()) {
    for (const std::string& directory : missing) files.RemoveEmptyFolder(directory).IgnoreError();
    return built;
  }
  REGENT_RETURN_IF_ERROR(CompleteNode(files, node, settings));
  std::cout << "restored " << Printable(summary) << " to " << node.data_dir << "\n" << std::flush;
  return absl::OkStatus();
}

absl::Status Restore(const RestoreArguments& arguments) {
  if (arguments.if_exists && access(arguments.source.c_str(), F_OK) != 0 && errno == ENOENT) {
    std::cout << "nothing is restored, because " << Printable(arguments.source) << " does not exist\n";
    return absl::OkStatus();
  }
  if (arguments.list && IsSiteFile(arguments.source))
    return absl::InvalidArgumentError("for a site file, use regent archive list " + arguments.source);
  if (arguments.list) return List(arguments.source);
  REGENT_ASSIGN_OR_RETURN(const std::optional<SiteFile> site, ReadSiteFileOf(arguments));
  REGENT_ASSIGN_OR_RETURN(const NewNode node, Describe(arguments.settings, DrawIncarnation()));
  storage::PosixFiles files;
  REGENT_RETURN_IF_ERROR(CheckDirectories(files, node));
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<Restorer> restorer,
                          Restorer::Open(arguments, site, node.members.size()));
  return CreateNode(*restorer, node, arguments.settings);
}

}  // namespace

absl::Status CreateNodeFromStore(const Settings& settings, const std::string& store, const std::string& note) {
  REGENT_ASSIGN_OR_RETURN(const NewNode node, Describe(settings, DrawIncarnation()));
  storage::PosixFiles files;
  const auto fill = [&](const std::string& directory,
                        uint64_t generation) -> absl::StatusOr<std::shared_ptr<storage::Engine>> {
    REGENT_RETURN_IF_ERROR(files.Rename(store, directory));
    return storage::OpenRocksEngine(directory, generation, {});
  };
  REGENT_RETURN_IF_ERROR(RemoveUnfinishedLog(files, node));
  REGENT_RETURN_IF_ERROR(BuildNode(files, node, fill));
  const std::string member = layout::MemberFolder(layout::In(node.data_dir, layout::kRestoring));
  REGENT_RETURN_IF_ERROR(storage::ReplaceCheckedFile(files, member, kRestoreNote, note));
  return CompleteNode(files, node, settings);
}

absl::Status FinishRestore(const Settings& settings) {
  REGENT_ASSIGN_OR_RETURN(const NewNode node, Describe(settings, 0));
  storage::PosixFiles files;
  REGENT_RETURN_IF_ERROR(RemoveTree(files, layout::In(node.data_dir, layout::kRestoring)));
  return HandOver(node);
}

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
  const absl::Status status = Restore(*parsed.arguments);
  if (status.ok()) return 0;
  std::cerr << "regent restore: " << Printable(std::string(status.message())) << "\n";
  return 1;
}

}  // namespace regent::server
