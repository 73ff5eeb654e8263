#include "server/cli/setup_restore.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <iostream>
#include <variant>

#include "api/contract/status_macros.h"
#include "server/admin/control_socket.h"
#include "server/base/bucket/site_files.h"
#include "server/base/config/flags.h"
#include "server/base/config/healing_defaults.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/server_log.h"
#include "server/cli/archive_start.h"
#include "server/cli/service.h"
#include "server/startup/restore/archive_target.h"
#include "server/startup/restore/new_node.h"
#include "server/startup/restore/restore.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

constexpr std::chrono::minutes kRestoredBaseTimeout{10};

// The settings with which the service will start.
absl::StatusOr<Settings> SettingsAfterInit(const EnvironmentFile& file, const std::string& name) {
  std::map<std::string, std::string> variables = file.variables;
  variables.erase("ETCD_JOIN");
  variables.erase("ETCD_INITIAL_CLUSTER_STATE");
  variables["ETCD_SELF_HEALING"] = "true";
  variables["ETCD_NAME"] = name;
  variables["ETCD_DATA_DIR"] = DirectoryIn(file, "ETCD_DATA_DIR", kDataDirectory);
  variables["ETCD_WAL_DIR"] = DirectoryIn(file, "ETCD_WAL_DIR");
  variables["ETCD_MEMBER_FILE_DIR"] = DirectoryIn(file, "ETCD_MEMBER_FILE_DIR", kMemberFileDirectory);
  FlagsOrError parsed = ParseFlags({}, variables);
  if (const auto* error = std::get_if<UsageError>(&parsed))
    return absl::InvalidArgumentError(std::string(kServiceSettings) + ": " + error->message);
  REGENT_RETURN_IF_ERROR(SetHealingDefaults(ThisMachine(), std::get<ParsedFlags>(parsed)));
  return std::get<ParsedFlags>(parsed).settings;
}

// It has the options as they were typed, because "10m ago" is another time at each attempt.
std::string NoteOfInit(const RestoreFlags& flags, const SiteFile& site, const std::string& name) {
  std::string note = "key " + storage::ToHex(site.key.Fingerprint(), 8) + "\nname " + Printable(name) + "\n";
  for (const auto& [flag, value] : flags) {
    if (IsTargetOption(flag) || flag == "rehearsal")
      note.append(flag).append(" ").append(Printable(value)).append("\n");
  }
  return note;
}

// A server that has lost its data leaves these names when it tries to start. The second member file stays for now, and has its
// key. So the node can still return to its cluster if the restore fails.
absl::Status RemoveRemainsOfStarts(storage::Files& files, const Settings& settings) {
  for (const char* name : {layout::kFixtures, layout::kReturn, layout::kControlSocket}) {
    REGENT_RETURN_IF_ERROR(RemoveTree(files, layout::In(settings.data_dir, name)));
  }
  REGENT_ASSIGN_OR_RETURN(const bool has_second,
                          files.Exists(layout::In(settings.member_file_dir, layout::kMemberFiles[1])));
  return has_second ? RemoveTree(files, layout::In(settings.data_dir, layout::kMemberFiles[0])) : absl::OkStatus();
}

}  // namespace

absl::StatusOr<storage::RestoreTarget> TargetOfInit(const RestoreFlags& flags) {
  storage::RestoreTarget target;
  for (const auto& [flag, value] : flags) {
    if (!flags.contains("restore")) return absl::InvalidArgumentError("--" + flag + " needs --restore");
    if (value.empty() && flag != "rehearsal" && !IsPlaceFlag(flag))
      return absl::InvalidArgumentError("--" + flag + " needs a value");
    if (IsTargetOption(flag)) REGENT_RETURN_IF_ERROR(SetTargetOption(flag, value, std::time(nullptr), target));
  }
  return target;
}

absl::StatusOr<SiteFile> RestoreForService(const RestoreFlags& flags, const EnvironmentFile& settings,
                                           const std::string& name, const Surveyed& found) {
  RestoreArguments arguments{.source = flags.at("restore")};
  PlaceFlags place = flags;
  std::erase_if(place, [](const auto& flag) { return !IsPlaceFlag(flag.first); });
  REGENT_ASSIGN_OR_RETURN(SiteFile site, ReadSiteFile(arguments.source, place));
  REGENT_ASSIGN_OR_RETURN(arguments.target, TargetOfInit(flags));
  REGENT_ASSIGN_OR_RETURN(arguments.settings, SettingsAfterInit(settings, name));
  arguments.note = NoteOfInit(flags, site, name);
  const std::string& data_dir = arguments.settings.data_dir;
  storage::PosixFiles files;
  if (storage::PeekCheckedFile(files, layout::MemberFolder(data_dir), kRestoreNote).value_or(std::nullopt) ==
      arguments.note) {
    std::cout << "An earlier attempt has restored the data to " << Printable(data_dir)
              << ". This one continues with it.\n";
    REGENT_RETURN_IF_ERROR(FinishRestore(arguments.settings));
    return site;
  }
  if (found.has_member_folder || found.is_spare || found.has_take_over_remains) {
    return absl::FailedPreconditionError(
        "this machine has a node already: regent status shows it. To replace it by the archive's data, stop all nodes "
        "of its cluster, move the contents of " +
        data_dir + " and " + arguments.settings.member_file_dir + " away, and run the command again");
  }
  StopService();  // systemd keeps restarting a node that has lost its data
  REGENT_RETURN_IF_ERROR(RemoveRemainsOfStarts(files, arguments.settings));
  ServerLog::Options log_options;
  log_options.format = LogFormat::kTerminal;
  log_options.waits = true;
  const auto log = ServerLog::Open(log_options);
  REGENT_RETURN_IF_ERROR(RestoreFromArchive(site, arguments));
  REGENT_RETURN_IF_ERROR(RemoveMemberFile(files, arguments.settings));
  return site;
}

absl::Status ArchiveRestoredService(const RestoreFlags& flags, const SiteFile& site, const EnvironmentFile& settings) {
  const std::string data_dir = DirectoryIn(settings, "ETCD_DATA_DIR", kDataDirectory);
  if (flags.contains("rehearsal")) {
    std::cout << "This is a rehearsal: the archive is unchanged, and this cluster has none.\n";
  } else {
    const absl::Status started = StartArchive(ControlSocketPath(data_dir, DirectoryIn(settings, "ETCD_CONTROL_SOCKET")),
                                              site, kRestoredBaseTimeout);
    if (!started.ok()) {
      return {started.code(), "the data is restored and Regent is running, but new changes are not archived yet: " +
                                  std::string(started.message()) + "\nThe same command continues from here."};
    }
    std::cout << "This cluster has begun a new timeline, which later restores prefer. If it is only a rehearsal, note "
                 "the timeline in "
                 "regent status, run regent archive stop, and delete the folder of that name from the bucket.\n";
    if (std::ranges::any_of(flags, [](const auto& flag) { return IsPlaceFlag(flag.first); })) {
      std::cout << "The site file lacks the values that you gave for the bucket. To update it, give them to regent "
                   "archive start FILE. "
                   "Then replace its copies.\n";
    }
  }
  return storage::PosixFiles().Remove(layout::In(layout::MemberFolder(data_dir), kRestoreNote));
}

}  // namespace regent::server
