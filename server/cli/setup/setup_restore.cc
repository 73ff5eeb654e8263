#include "server/cli/setup/setup_restore.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <filesystem>
#include <format>
#include <future>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <variant>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "api/contract/requests.h"
#include "api/contract/status_macros.h"
#include "server/admin/control_socket.h"
#include "server/admin/describe.h"
#include "server/base/bucket/site_files.h"
#include "server/base/config/flags.h"
#include "server/base/config/healing_defaults.h"
#include "server/base/net/self_certificate.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/server_log.h"
#include "server/cli/archive/archive_start.h"
#include "server/cli/control_client.h"
#include "server/cli/setup/service.h"
#include "server/startup/restore/archive_target.h"
#include "server/startup/restore/new_node.h"
#include "server/startup/restore/restore.h"
#include "server/startup/restore/restorer.h"
#include "server/startup/start/survey.h"
#include "server/transport/peer/fetch_members.h"
#include "server/transport/peer/history_summary.h"
#include "server/transport/peer/peer_urls.h"
#include "storage/cluster/archived_settings.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

// ---- former members -------------------------------------------------------------------------------------------------

// Finds the nodes of a cluster that still run, before `regent init --restore` replaces that cluster. Such nodes would
// replace their missing members, and continue beside the restored cluster as a split brain.

constexpr std::chrono::seconds kFormerNodeTimeout{5};

// Returns the node's name and address, or an empty string if it does not run.
std::string DescribeIfRunning(const api::Member& node, const Surveyed& own, const TlsOptions& tls) {
  const MemberFile file = own.member_file.value_or(std::nullopt).value_or(MemberFile());
  const storage::NodeFacts self = own.owner.value_or(storage::NodeFacts{.identity = {.node_id = file.node_id}});
  for (const std::string& text : node.peer_urls) {
    const std::vector<PeerUrl> url = ParsePeerUrls({text});
    if (url.empty()) continue;
    const auto shown = [&url](const std::string& name) { return Printable(name + " (" + url[0].address.host + ")"); };
    // The members of a static cluster without TLS answer only a request for their list.
    if (!url[0].secure && node.name != self.name && FetchMembers(url, std::nullopt, kFormerNodeTimeout).ok())
      return shown(node.name);
    const auto heard = AskForHistorySummary({.peer_urls = {text}, .key = node.key}, {}, tls, kFormerNodeTimeout);
    if (!heard.has_value() || heard->summary.node_id == self.identity.node_id) continue;
    if (heard->has_known_key || heard->summary.name == node.name) return shown(heard->summary.name);
  }
  return "";
}

// Asks all `nodes` on their peer ports, in parallel and for a few seconds. A node counts if it answers with its name or its
// key. The node of this machine, which `own` describes, does not count. FailedPrecondition names those that run, and the
// command that stops them. The function creates its key in the directory `scratch`.
absl::Status RefuseRunningNodes(const std::vector<api::Member>& nodes, const Surveyed& own,
                                const std::string& scratch) {
  if (nodes.empty()) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(EnsureSelfCertificate(scratch, {"localhost"}, /*years=*/1));
  const TlsOptions tls{.certificate_file = SelfCertificatePath(scratch),
                       .key_file = SelfKeyPath(scratch),
                       .hosts = PinnedKeys{},
                       .callers = PinnedKeys{}};
  std::vector<std::future<std::string>> answers;
  answers.reserve(nodes.size());
  for (const api::Member& node : nodes)
    answers.push_back(std::async(std::launch::async, [&] { return DescribeIfRunning(node, own, tls); }));
  std::set<std::string> running;
  for (std::future<std::string>& answer : answers) running.insert(answer.get());
  running.erase("");
  if (running.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(std::format(
      "the former cluster still runs on {}, and would continue as a second cluster. Run this command there, and on all "
      "other machines of that cluster, and then repeat the restore:\n  systemctl disable --now regent\nTo practise "
      "beside the running cluster instead, add --rehearsal on a machine outside it. Nothing was changed.",
      ListText({running.begin(), running.end()}, "and")));
}

// ---- setup restore --------------------------------------------------------------------------------------------------

constexpr auto kRestoreSwitches =
    std::to_array<std::string_view>({"keep-revisions", "skip-hash-check", "allow-incomplete"});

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
std::string NoteOfInit(const RestoreFlags& flags, const std::optional<SiteFile>& site, const std::string& name) {
  std::string note = site.has_value() ? "key " + storage::ToHex(site->key.Fingerprint(), 8)
                                      : "source " + Printable(std::filesystem::absolute(flags.at("restore")).string());
  note += "\nname " + Printable(name) + "\n";
  for (const auto& [flag, value] : flags) {
    if (flag != "restore" && !IsPlaceFlag(flag)) note.append(flag).append(" ").append(Printable(value)).append("\n");
  }
  return note;
}

// A log may have outlived its data disk. That of an interrupted restore does not count.
bool HasFormerData(storage::Files& files, const Settings& settings, const Surveyed& found) {
  if (found.has_member_folder) return true;
  if (settings.wal_dir.empty()) return false;
  const std::vector<std::string> names = files.List(settings.wal_dir).value_or(std::vector<std::string>());
  return std::ranges::any_of(names, layout::IsPartOfLog) && !std::ranges::contains(names, layout::kRestoring);
}

absl::Status CheckMachine(storage::Files& files, const RestoreArguments& arguments, const RestoreMachine& machine) {
  if (machine.found.has_take_over_remains) {
    return absl::FailedPreconditionError("the conversion of etcd's data in " + arguments.settings.data_dir +
                                         " is unfinished: stop the service, and move the directory's contents away");
  }
  const bool has_node = machine.found.is_spare || HasFormerData(files, arguments.settings, machine.found);
  const bool has_peers = !machine.found.member_file.value_or(std::nullopt).value_or(MemberFile()).peers.empty();
  if (arguments.purpose == RestorePurpose::kRehearsal && (has_node || has_peers)) {
    return absl::FailedPreconditionError(
        "this machine has a node already, which a rehearsal would replace. Rehearse on a machine without Regent's "
        "data. If the node comes from an earlier rehearsal, uninstall Regent together with its data first");
  }
  if (!has_node || machine.moves_data_aside) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this machine has a node already: regent status shows it. To replace its cluster by the restored one, add "
      "--move-data-aside, which keeps the old data");
}

// The old data stays on the disk, so a node that could not start would be left without either.
absl::Status CheckSpaceForStart(storage::Files& files, const Settings& settings) {
  constexpr uint64_t kMebibytesForStart = 32;  // for the reserve file, the log and the first writes
  for (const std::string& folder : {settings.data_dir, settings.wal_dir}) {
    const uint64_t mebibytes = files.FreeBytes(folder).value_or(storage::Files::kUnknownFreeBytes) >> 20;
    if (folder.empty() || mebibytes >= kMebibytesForStart) continue;
    return absl::ResourceExhaustedError(
        std::format("the disk of {} has too little space for the restored node to start: free {} MiB more. Nothing was "
                    "changed",
                    Printable(folder), kMebibytesForStart - mebibytes));
  }
  return absl::OkStatus();
}

// A node without data keeps its member file until the restored data is in place, so that it can still return to its cluster if
// the restore fails.
absl::Status ReplaceData(storage::Files& files, const Settings& settings, const RestoreMachine& machine,
                         const std::string& store, const std::string& note) {
  StopService();  // systemd keeps restarting a node that has lost its data
  if (HasFormerData(files, settings, Survey(files, settings))) REGENT_RETURN_IF_ERROR(machine.move_data_aside());
  for (const char* name : {layout::kFixtures, layout::kReturn, layout::kControlSocket})
    REGENT_RETURN_IF_ERROR(RemoveTree(files, layout::In(settings.data_dir, name)));
  REGENT_RETURN_IF_ERROR(CreateNodeFromStore(settings, store, note));
  return RemoveMemberFile(files, settings);
}

// `folder` is empty.
absl::Status VerifyAndReplace(const RestoreArguments& arguments, const std::optional<SiteFile>& site,
                              const RestoreMachine& machine, const std::string& folder, const std::string& note) {
  const auto refuse_running = [&](const std::vector<api::Member>& nodes) {
    return arguments.purpose == RestorePurpose::kRehearsal ? absl::OkStatus()
                                                           : RefuseRunningNodes(nodes, machine.found, folder + "/key");
  };
  const MemberFile file = machine.found.member_file.value_or(std::nullopt).value_or(MemberFile());
  std::vector<api::Member> known = file.peers;
  known.append_range(file.spares);
  REGENT_RETURN_IF_ERROR(refuse_running(known));  // the import may take long

  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<Restorer> restorer, Restorer::Open(arguments, site, /*members=*/1));
  const ImportTarget target{.directory = folder + "/store", .generation = 1, .scratch = folder + "/unpacked"};
  storage::PosixFiles files;
  const absl::Cleanup clean_up = [&] {
    RemoveTree(files, folder).IgnoreError();
  };  // before a deferred signal takes effect
  REGENT_ASSIGN_OR_RETURN(ImportedStore store, restorer->Build(target));
  REGENT_RETURN_IF_ERROR(std::exchange(store.engine, nullptr)->Flush());
  known.append_range(storage::ArchivedMembers(store.former.settings));
  REGENT_RETURN_IF_ERROR(CheckSpaceForStart(files, arguments.settings));
  REGENT_RETURN_IF_ERROR(refuse_running(known));
  REGENT_RETURN_IF_ERROR(ReplaceData(files, arguments.settings, machine, target.directory, note));
  std::cout << "restored " << Printable(store.summary) << " to " << Printable(arguments.settings.data_dir) << "\n";
  return absl::OkStatus();
}

nlohmann::json ReadStatusObject(const std::string& socket) {
  const std::string body =
      SendToControlSocket(socket, {.method = "GET", .target = "/status?format=json"}).value_or(ControlResponse()).body;
  const nlohmann::json status = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  return status.is_object() ? status : nlohmann::json::object();
}

// If the witness fails its test, the status keeps warning of it, and names the command.
void StartSharedWitness(const std::string& socket, const SiteFile& site) {
  if (ReadStatusObject(socket).value("missing_witness", "") != site.place.to) return;
  const ControlRequest start{.method = "POST", .target = "/witness/start", .timeout = std::chrono::minutes(10)};
  std::cout << SendToControlSocket(socket, start).value_or(ControlResponse()).body;
}

}  // namespace

bool IsRestoreFlag(const std::string& name) {
  return name == "restore" || name == "rehearsal" || name == "source-wal-dir" || IsTargetOption(name) ||
         IsPlaceFlag(name) || std::ranges::contains(kRestoreSwitches, name);
}

absl::StatusOr<RestoreArguments> ReadRestoreFlags(const RestoreFlags& flags) {
  std::vector<std::string> words = {"SOURCE"};  // the real one may look like a flag
  for (const auto& [flag, value] : flags) {
    if (!flags.contains("restore")) return absl::InvalidArgumentError("--" + flag + " needs --restore");
    const bool is_switch = flag == "rehearsal" || std::ranges::contains(kRestoreSwitches, flag);
    if ((value.empty() || value.starts_with("--")) && !is_switch && !IsPlaceFlag(flag))
      return absl::InvalidArgumentError("--" + flag + " needs a value");
    if (flag != "restore" && flag != "rehearsal") words.push_back("--" + flag + (is_switch ? "" : "=" + value));
  }
  ParsedRestore parsed = ParseRestore(words);
  if (!parsed.arguments.has_value()) return absl::InvalidArgumentError(parsed.error);
  parsed.arguments->source = flags.at("restore");
  if (flags.contains("rehearsal")) parsed.arguments->purpose = RestorePurpose::kRehearsal;
  return *std::move(parsed.arguments);
}

absl::StatusOr<std::optional<SiteFile>> RestoreForService(const RestoreFlags& flags, const RestoreMachine& machine) {
  REGENT_ASSIGN_OR_RETURN(RestoreArguments arguments, ReadRestoreFlags(flags));
  REGENT_ASSIGN_OR_RETURN(arguments.settings, SettingsAfterInit(machine.settings, machine.name));
  REGENT_ASSIGN_OR_RETURN(std::optional<SiteFile> site, ReadSiteFileOf(arguments));
  const std::string note = NoteOfInit(flags, site, machine.name);
  const std::string& data_dir = arguments.settings.data_dir;
  storage::PosixFiles files;
  // The node may have served for long since that attempt, so an operator who asks to replace its data gets a new restore.
  const bool replaces = machine.moves_data_aside && machine.found.contents == Contents::kMember;
  if (!replaces &&
      storage::PeekCheckedFile(files, layout::MemberFolder(data_dir), kRestoreNote).value_or(std::nullopt) == note) {
    std::cout << "An earlier attempt has restored the data to " << Printable(data_dir)
              << ". This one continues with it. To restore again, add --move-data-aside.\n";
    REGENT_RETURN_IF_ERROR(RemoveTree(files, layout::In(data_dir, layout::kVerifying)));
    REGENT_RETURN_IF_ERROR(FinishRestore(arguments.settings));
    return site;
  }
  REGENT_RETURN_IF_ERROR(CheckMachine(files, arguments, machine));
  ServerLog::Options log_options;
  log_options.format = LogFormat::kTerminal;
  log_options.level = "warn";
  log_options.waits = true;
  const auto log = ServerLog::Open(log_options);
  const std::string folder = layout::In(data_dir, layout::kVerifying), work = folder + "/work";
  std::error_code ignored;  // the next step fails, too
  std::filesystem::create_directories(storage::ParentOf(data_dir), ignored);
  for (const std::string& path : {data_dir, folder}) REGENT_RETURN_IF_ERROR(files.CreateFolder(path));
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::FileLock> lock, files.Lock(layout::In(folder, layout::kLock)));
  absl::Status status = RemoveTree(files, work);
  if (status.ok()) status = files.CreateFolder(work);
  if (status.ok()) status = VerifyAndReplace(arguments, site, machine, work, note);
  status.Update(RemoveTree(files, folder));
  REGENT_RETURN_IF_ERROR(status);
  return site;
}

absl::Status ProtectRestoredService(const RestoreFlags& flags, const std::optional<SiteFile>& site,
                                    const EnvironmentFile& settings) {
  const std::string data_dir = DirectoryIn(settings, "ETCD_DATA_DIR", kDataDirectory);
  const std::string socket = ControlSocketPath(data_dir, DirectoryIn(settings, "ETCD_CONTROL_SOCKET"));
  if (flags.contains("rehearsal")) {
    std::cout << "This is a rehearsal: the cluster has no archive and no witness, and does not report to a fleet.\n";
  } else if (site.has_value()) {
    if (const absl::Status started = StartArchive(socket, *site); !started.ok()) {
      return {started.code(), "the data is restored and Regent is running, but new changes are not archived yet: " +
                                  std::string(started.message()) + "\nThe same command continues from here."};
    }
    std::cout << "This cluster has begun a new timeline, which later restores prefer.\n";
    if (std::ranges::any_of(flags, [](const auto& flag) { return IsPlaceFlag(flag.first); })) {
      std::cout << "The site file lacks the values that you gave for the bucket. To update it, give them to regent "
                   "archive start FILE. Then replace its copies.\n";
    }
    StartSharedWitness(socket, *site);
  }
  for (const std::string& warning : ReadStatusObject(socket).value("warnings", std::vector<std::string>()))
    std::cout << "Warning: " << warning << "\n";
  return storage::PosixFiles().Remove(layout::In(layout::MemberFolder(data_dir), kRestoreNote));
}

std::string InvitationAfter(const RestoreFlags& flags, const std::string& invitation) {
  if (flags.empty() || flags.contains("rehearsal") || !invitation.ends_with('\n')) return invitation;
  return invitation.substr(0, invitation.size() - 1) + " --move-data-aside\n";  // the command is the last line
}

}  // namespace regent::server
