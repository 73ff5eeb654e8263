#include "server/cli/setup/setup.h"

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/strings/str_replace.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "server/admin/control_socket.h"
#include "server/admin/operator_commands.h"
#include "server/admin/setting_values.h"
#include "server/base/config/healing_defaults.h"
#include "server/base/config/help.h"
#include "server/base/config/join_address.h"
#include "server/base/net/own_address.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/percent_encoding.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/terminal_line.h"
#include "server/cli/control_client.h"
#include "server/cli/output.h"
#include "server/cli/setup/kubernetes_invitation.h"
#include "server/cli/setup/missing_mount.h"
#include "server/cli/setup/service.h"
#include "server/cli/setup/service_settings.h"
#include "server/cli/setup/setup_address.h"
#include "server/cli/setup/setup_init.h"
#include "server/cli/setup/setup_restore.h"
#include "server/cli/setup/start_deadline.h"
#include "server/startup/start/cluster_file.h"
#include "server/startup/start/survey.h"
#include "server/transport/peer/join_token.h"
#include "storage/cluster/admissions.h"
#include "storage/disk/data_folder.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kPatience{30};
constexpr std::chrono::seconds kSyncPatience{5};
constexpr int kPollMilliseconds = 200;
constexpr const char* kClusterState = "ETCD_INITIAL_CLUSTER_STATE";
constexpr const char* kFileIsNotAccepted =
    "this machine belongs to a cluster that does not accept this cluster file. To give the file to that cluster, run "
    "regent token accept FILE. To leave the cluster for another one, add --move-data-aside, which keeps the old data.";
constexpr const char* kFileIsUnknown =
    "this machine has the data of a node, which must run and have a quorum to tell whether its cluster accepts this "
    "cluster file. Start the cluster's nodes, and repeat this command. Only to give up that data for another cluster, "
    "add --move-data-aside, which keeps a copy.";

bool IsWithoutMember(const Surveyed& found) {
  return found.problem.ok() && !found.owner.has_value() && !found.member_file.value_or(std::nullopt).has_value();
}

// The time of the last change of a file in the folder.
std::filesystem::file_time_type LastChangeIn(const std::string& folder) {
  std::filesystem::file_time_type last = std::filesystem::file_time_type::min();
  std::error_code error, ignored;
  for (std::filesystem::directory_iterator file(folder, error), end; !error && file != end; file.increment(error))
    last = std::max(last, file->last_write_time(ignored));
  return last;
}

// Steps of a setup. They share the settings of the service.
class Setup {
 public:
  explicit Setup(const SetupPlan& plan) : plan_(plan) {}

  absl::Status ReadSettings();
  absl::Status MountDisks();
  absl::Status CheckPlan();
  absl::Status CheckData();
  absl::Status Configure();
  absl::Status Start();
  absl::Status KeepCluster();
  absl::Status Archive() {
    return plan_.restore.empty() ? absl::OkStatus() : ProtectRestoredService(plan_.restore, site_, settings_);
  }
  absl::Status CheckKubernetes();
  absl::Status SetUpKubernetes();
  void PrintResult();

 private:
  bool joins() const { return !plan_.target.empty(); }
  std::string data_dir() const { return DirectoryIn(settings_, "ETCD_DATA_DIR", kDataDirectory); }
  std::string name() const;
  absl::StatusOr<ControlResponse> Ask(std::string method, std::string target, std::chrono::seconds timeout) const;
  std::string wal_dir() const { return DirectoryIn(settings_, "ETCD_WAL_DIR"); }
  bool IsInSync(const std::string& node, std::chrono::milliseconds patience) const;
  Settings Directories() const;
  SettingChanges Changes() const;
  absl::Status Write(const SettingChanges& changes);
  absl::Status ReadTarget(const Surveyed& found);
  std::optional<ControlResponse> FindFileInTokens() const;
  bool IsIssuedByPeer(const Surveyed& found) const;
  // Whether the settings are those of an earlier `regent init` or `regent join`.
  bool WasSetUp() const {
    return !SettingIn(settings_, "ETCD_JOIN", SettingIn(settings_, "ETCD_SELF_HEALING")).empty();
  }
  bool IsRepeated(const Surveyed& found) const;
  bool GuessesAddress() const;
  bool GetsOtherData(const Surveyed& found) const;
  absl::Status CheckOwnAddress(const Surveyed& found) const;
  absl::Status ForgetMember() const;
  // Once its data and its member file are gone, the machine would say in a roll call that it has no cluster.
  absl::Status ForbidFounding() { return Write({{kClusterState, "existing"}}); }
  absl::Status KeepFormerMember(absl::Status failure) const;
  Surveyed Look() const;
  absl::Status CheckJoin(const Surveyed& found);
  absl::Status CheckInit(const Surveyed& found) const;
  absl::Status CheckUnknownFile(const Surveyed& found);
  absl::Status StoreAcceptedFile(const absl::Status& started);
  void ForgetReturn() const;
  absl::Status RefuseOtherHistory() const;
  absl::Status MoveDataAside(std::string_view why);
  std::optional<std::string> DescribeCopy() const;
  std::string AwaitedMachines() const;
  bool WaitsForMachines();
  absl::Status AwaitStart();

  SetupPlan plan_;
  EnvironmentFile settings_;
  std::optional<ClusterFile> cluster_file_;  // in the target
  std::string waits_for_;                    // with --no-wait: why the node has no role yet
  bool is_repeated_ = false;                 // the node runs as the command wants it
  bool awaits_acceptance_ =
      false;  // the node starts with its data, and gets the cluster file if its cluster accepts it
  bool has_new_settings_ = false;
  bool was_running_ = false;                 // with --no-wait: the server ran with these settings before the command
  std::string moved_to_;                     // the old data; empty: there was none
  std::optional<MemberFile> former_member_;  // of a node without data that joins
  std::optional<SiteFile> site_;             // of --restore
  std::optional<KubernetesSetup> kubernetes_;
  std::string invitation_;  // the text of `regent token --kubernetes`
};

std::string Setup::name() const { return SettingIn(settings_, "ETCD_NAME", DefaultName(ThisMachine().host_name)); }

absl::StatusOr<ControlResponse> Setup::Ask(std::string method, std::string target, std::chrono::seconds timeout) const {
  return SendToControlSocket(ControlSocketPath(data_dir(), DirectoryIn(settings_, "ETCD_CONTROL_SOCKET")),
                             {.method = std::move(method), .target = std::move(target), .timeout = timeout});
}

absl::Status Setup::ReadSettings() {
  REGENT_ASSIGN_OR_RETURN(settings_, ReadServiceSettings(kServiceSettings));
  for (const std::string& warning : settings_.warnings) std::cerr << kServiceSettings << " " << warning << "\n";
  return absl::OkStatus();
}

// Without its disk, a member looks as if it had lost its data. And the next boot would hide a new or restored cluster below
// the mount point.
absl::Status Setup::MountDisks() {
  if (Look().contents != Contents::kNothing) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(MountDiskOf(data_dir()));
  return wal_dir().empty() ? absl::OkStatus() : MountDiskOf(wal_dir());
}

Settings Setup::Directories() const {
  return {.data_dir = data_dir(),
          .wal_dir = wal_dir(),
          .member_file_dir = DirectoryIn(settings_, "ETCD_MEMBER_FILE_DIR", kMemberFileDirectory)};
}

// Otherwise, a node without data would return to its former cluster.
absl::Status Setup::ForgetMember() const {
  storage::PosixFiles files;
  if (const auto file = ReadMemberFile(files, Directories()); file.ok() && !file->has_value()) return absl::OkStatus();
  StopService();
  return RemoveMemberFile(files, Directories());
}

// Writes the member file again if no cluster has accepted the node.
absl::Status Setup::KeepFormerMember(absl::Status failure) const {
  if (absl::IsDeadlineExceeded(failure)) return failure;  // the server still tries
  if (!moved_to_.empty()) {
    return {failure.code(), std::string(failure.message()) + "\nThis node is stopped, and its old data is in " +
                                moved_to_ + ". Run regent join with a new token."};
  }
  if (!former_member_.has_value()) return failure;
  const Surveyed found = Look();
  if (found.contents != Contents::kNothing || found.member_file.value_or(std::nullopt).has_value()) return failure;
  storage::PosixFiles files;
  const Settings directories = Directories();
  const absl::Status written = CommitMemberFile(files, directories, *former_member_);
  if (!written.ok())
    return {failure.code(),
            std::string(failure.message()) + "\nThe member file is lost: " + std::string(written.message())};
  struct stat service {};  // its user owns the data directory
  if (stat(data_dir().c_str(), &service) == 0) {
    const std::string second = directories.member_file_dir.empty() ? data_dir() : directories.member_file_dir;
    for (const std::string& path :
         {layout::In(data_dir(), layout::kMemberFiles[0]), layout::In(second, layout::kMemberFiles[1])})
      (void)!lchown(path.c_str(), service.st_uid, service.st_gid);
  }
  return {failure.code(),
          std::string(failure.message()) +
              "\nThis machine still belongs to its former cluster: systemctl start regent returns it there."};
}

Surveyed Setup::Look() const {
  storage::ReadOnlyPosixFiles files;
  return Survey(files, Directories());
}

// The next server must join through the token: not through the member that a return uses (server/startup/start/returning.h).
void Setup::ForgetReturn() const {
  std::error_code ignored;
  std::filesystem::remove(layout::In(data_dir(), layout::kReturn), ignored);
}

// `node`: an ID; empty: this node.
bool Setup::IsInSync(const std::string& node, std::chrono::milliseconds patience) const {
  const absl::StatusOr<ControlResponse> response =
      Ask("GET", "/status?wait=synced&timeout=" + std::to_string(patience.count()) + "ms&node=" + node,
          std::chrono::ceil<std::chrono::seconds>(patience));
  return response.ok() && response->exit_code == kExitDone;
}

// Returns the node's list of tokens if that list has the cluster file. The exit code says whether the node has a quorum.
std::optional<ControlResponse> Setup::FindFileInTokens() const {
  const ControlResponse tokens = Ask("GET", "/token/list?format=json", kSyncPatience).value_or(ControlResponse());
  if (!tokens.body.contains(R"("id":")" + storage::TokenId(cluster_file_->Hash()))) return std::nullopt;
  return tokens;
}

// Whether the token comes from another member that is in sync with this node. The key alone proves nothing, because a
// recovered or restored node keeps its key. For a cluster file: whether this node's cluster accepts it.
bool Setup::IsIssuedByPeer(const Surveyed& found) const {
  if (cluster_file_.has_value()) return FindFileInTokens().has_value();
  const std::vector<api::Member> members = found.member_file.value_or(std::nullopt).value_or(MemberFile()).peers;
  return std::ranges::any_of(members, [this](const api::Member& member) {
    return IsFromThatCluster({member.key}, plan_.target) && IsInSync(Hexadecimal(member.id), kSyncPatience);
  });
}

// A playbook runs the same command again and again, but with a new token each time. A node with data ignores that token. A
// spare must try it, unless the issuer still belongs to the spare's cluster.
bool Setup::IsRepeated(const Surveyed& found) const {
  if (!plan_.restore.empty() || plan_.moves_data_aside || found.removed_by.has_value() || !WasSetUp()) return false;
  if (!found.is_spare && found.contents != Contents::kMember) return false;
  const std::string former = SettingIn(settings_, "ETCD_JOIN");
  const bool is_from_peer = IsIssuedByPeer(found);
  for (const auto& [variable, value] : Changes()) {
    const bool is_same_cluster = variable == "ETCD_JOIN" && (is_from_peer || HaveSameIssuer(value, former));
    // The first node keeps these settings from its `regent init`, also when it becomes a spare.
    const bool is_from_init = joins() ? is_from_peer && (variable == kClusterState || variable == "ETCD_SELF_HEALING")
                                      : variable == kClusterState;
    if (SettingIn(settings_, variable) != value && !is_same_cluster && !is_from_init) return false;
  }
  if (!IsInSync("", kSyncPatience)) return false;
  return !found.is_spare || plan_.target == former || is_from_peer;
}

// Whether the first node has only the default route to go by, because it has met no other node.
bool Setup::GuessesAddress() const {
  return !joins() && plan_.address.empty() && !NamesPeerUrls(settings_) &&
         SettingIn(settings_, kAddressVariable).empty() &&
         Look().member_file.value_or(std::nullopt).value_or(MemberFile()).peers.empty();
}

absl::Status Setup::CheckOwnAddress(const Surveyed& found) const {
  if (!plan_.address.empty()) return CheckAddress(plan_.address, settings_, CardAddresses());
  if (joins() || !IsWithoutMember(found) || NamesPeerUrls(settings_) || !SettingIn(settings_, kAddressVariable).empty())
    return absl::OkStatus();
  const absl::Status guessed = OwnAddress().status();
  return absl::IsNotFound(guessed) ? absl::OkStatus() : guessed;
}

// The service cannot read the operator's files, so the target becomes the content of its file. That may be a pipe, which
// can be read only once.
absl::Status Setup::ReadTarget(const Surveyed& found) {
  const std::string given = plan_.target;
  REGENT_ASSIGN_OR_RETURN(plan_.target, ReadJoinAddress(given));
  REGENT_ASSIGN_OR_RETURN(cluster_file_, ClusterFileIn(plan_.target, given));
  if (cluster_file_.has_value()) {
    REGENT_RETURN_IF_ERROR(RefuseAmbiguousUnits(cluster_file_->settings));
    plan_.target = PackClusterFile(FormatClusterFile(*cluster_file_));
    if (!plan_.kubernetes.has_value()) return absl::OkStatus();
    return absl::InvalidArgumentError(
        "--kubernetes needs the command that regent token --kubernetes prints, because a cluster file has no "
        "certificates of Kubernetes. Leave the flag out, and start Kubernetes yourself");
  }
  if (!plan_.waits) return absl::InvalidArgumentError("--no-wait needs a cluster file instead of a token");
  REGENT_ASSIGN_OR_RETURN(const JoinTarget target, ParseJoinTarget(plan_.target));
  const bool is_new = !found.owner.has_value() && !found.member_file.value_or(std::nullopt).has_value();
  return is_new || plan_.moves_data_aside ? CheckTargetIsElsewhere(target, settings_, CardAddresses())
                                          : absl::OkStatus();
}

// Changes nothing.
absl::Status Setup::CheckPlan() {
  const Surveyed found = Look();
  if (joins()) REGENT_RETURN_IF_ERROR(ReadTarget(found));
  REGENT_RETURN_IF_ERROR(CheckOwnAddress(found));
  // A playbook may repeat the line that a restore has printed. A node that has joined with it keeps its new data.
  const bool has_token = joins() && !cluster_file_.has_value() && plan_.target == SettingIn(settings_, "ETCD_JOIN");
  if (plan_.moves_data_aside && has_token && IsInSync("", kSyncPatience)) plan_.moves_data_aside = false;
  is_repeated_ = IsRepeated(found);
  return absl::OkStatus();
}

// Whether the node may end up in another cluster than before. A restore continues the former one.
bool Setup::GetsOtherData(const Surveyed& found) const {
  if (is_repeated_ || !plan_.restore.empty()) return false;
  if (plan_.moves_data_aside) return true;
  if (found.contents != Contents::kNothing && found.contents != Contents::kUnfinished) return false;
  const MemberFile file = found.member_file.value_or(std::nullopt).value_or(MemberFile());
  if (!joins()) return file.peers.empty();
  return !IsFromThatCluster(KeysOf(file.peers), plan_.target) &&
         !IsFromThatCluster(found.removed_by.value_or(std::vector<std::string>()), plan_.target) &&
         !HaveSameIssuer(plan_.target, SettingIn(settings_, "ETCD_JOIN"));
}

// Changes nothing.
absl::Status Setup::CheckKubernetes() {
  if (!plan_.kubernetes.has_value()) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(kubernetes_, KubernetesSetup::Check(*plan_.kubernetes, settings_, plan_.target));
  if (GetsOtherData(Look())) REGENT_RETURN_IF_ERROR(kubernetes_->CheckOtherData());
  return GuessesAddress() && !kubernetes_->is_done() ? CheckOnlyAddress(CardAddresses()) : absl::OkStatus();
}

absl::Status Setup::CheckData() {
  const Surveyed found = Look();
  if (is_repeated_ && found.is_spare) return absl::OkStatus();
  if (!plan_.restore.empty()) {
    const std::string node = plan_.name.empty() ? name() : plan_.name;
    REGENT_ASSIGN_OR_RETURN(const EnvironmentFile after, ParseEnvironmentFile(ChangeSettings(settings_, Changes())));
    const auto move_aside = [this] {  // an interruption must not leave a machine that would begin an empty cluster
      const absl::Status forbidden = ForbidFounding();
      return forbidden.ok() ? MoveDataAside("") : forbidden;
    };
    const RestoreMachine machine{after, node, found, plan_.moves_data_aside, move_aside};
    REGENT_ASSIGN_OR_RETURN(site_, RestoreForService(plan_.restore, machine));
    return absl::OkStatus();
  }
  const bool is_etcds = found.contents == Contents::kEtcd || found.contents == Contents::kEtcdMovedAside;
  if (is_etcds && !joins()) return absl::OkStatus();
  if (is_etcds) {
    return absl::FailedPreconditionError(
        data_dir() +
        " has the data of an etcd server. To start a cluster with it, use regent init. To join, move it away first");
  }
  if (plan_.moves_data_aside && found.has_member_folder && found.contents != Contents::kNothing)
    return MoveDataAside("");
  if (!joins()) return CheckInit(found);
  if (!LacksData(found)) return CheckJoin(found);
  if (cluster_file_.has_value() && !plan_.moves_data_aside && found.member_file.value_or(std::nullopt).has_value()) {
    if (!found.is_spare && HaveSameIssuer(plan_.target, SettingIn(settings_, "ETCD_JOIN"))) return absl::OkStatus();
    REGENT_RETURN_IF_ERROR(ForbidFounding());
  }
  former_member_ = found.member_file.value_or(std::nullopt);
  REGENT_RETURN_IF_ERROR(ForgetMember());
  if (plan_.target != SettingIn(settings_, "ETCD_JOIN")) ForgetReturn();
  return absl::OkStatus();
}

absl::Status Setup::CheckInit(const Surveyed& found) const {
  Settings service = Directories();
  service.join = SettingIn(settings_, "ETCD_JOIN");
  REGENT_ASSIGN_OR_RETURN(const InitAction action, DecideOnInit(found, service));
  if (action == InitAction::kReturn) {
    std::cerr << "This node has no data, and returns to its cluster. To start a new, empty cluster instead, stop the "
                 "service and delete "
              << Printable(MemberFilePaths(service)) << ".\n";
  }
  return action == InitAction::kCreate ? ForgetMember() : absl::OkStatus();
}

// The server ignores --join once it has data, so it would continue in its former cluster. A join may be repeated. The
// cluster has all data of a node that it has removed.
absl::Status Setup::CheckJoin(const Surveyed& found) {
  const bool removed = found.removed_by.has_value();
  const bool knows_issuer = HaveSameIssuer(plan_.target, SettingIn(settings_, "ETCD_JOIN"));
  if (removed && (knows_issuer || IsFromThatCluster(*found.removed_by, plan_.target))) {
    if (cluster_file_.has_value()) REGENT_RETURN_IF_ERROR(ForbidFounding());
    return MoveDataAside("The cluster had removed this node, which joins again as a new one. ");
  }
  if (!found.problem.ok() && found.contents != Contents::kMemberWithoutLog) {
    return absl::FailedPreconditionError(std::string(found.problem.message()) +
                                         ". To join without this data, add --move-data-aside, which keeps it.");
  }
  if (!removed && (knows_issuer || IsIssuedByPeer(found))) return RefuseOtherHistory();
  if (!removed && cluster_file_.has_value()) return CheckUnknownFile(found);
  return absl::FailedPreconditionError(
      data_dir() +
      (!removed ? " has the data of a node already: regent status shows its cluster. If the command is from that "
                  "cluster, run it on another machine. To leave the cluster for another one, add "
                : " has the data of a node that was removed from its cluster, and the token comes from a member "
                  "that this node did not know. To join anyway, add ") +
      "--move-data-aside, which keeps the old data.");
}

// Only a running node can tell whether its cluster accepts the file. On a reinstalled system, which has the data but no
// settings, the command therefore starts the node. A node with settings may have been stopped on purpose, as for a restore.
absl::Status Setup::CheckUnknownFile(const Surveyed& found) {
  if (!found.is_self_healing || IsInSync("", std::chrono::milliseconds(1)))
    return absl::FailedPreconditionError(kFileIsNotAccepted);
  awaits_acceptance_ = !WasSetUp();
  return awaits_acceptance_ ? absl::OkStatus() : absl::FailedPreconditionError(kFileIsUnknown);
}

// A recovered node keeps its key, so its token looks like one of this node's own cluster.
absl::Status Setup::RefuseOtherHistory() const {
  const absl::StatusOr<ControlResponse> status = Ask("GET", "/status?format=json", std::chrono::seconds(5));
  if (!status.ok() || status->body.find("\"other_histories\":") == std::string::npos) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this node is a member already, and its cluster has two histories: see regent status. To leave this node's "
      "history for that of the token, add --move-data-aside, which keeps the old data.");
}

absl::Status Setup::MoveDataAside(std::string_view why) {
  StopService();
  const auto failed = [](std::string_view reason) {
    return absl::FailedPreconditionError("cannot move the old data aside: " + std::string(reason));
  };
  storage::PosixFiles files;
  storage::DataFolder folder(files, {.data_dir = data_dir(), .wal_dir = wal_dir()});
  absl::Status locked = folder.RefuseForeign();
  if (locked.ok()) locked = folder.TakeLocks();
  if (!locked.ok()) return failed(std::string(locked.message()));
  using Log = storage::DataFolder::Log;
  const absl::StatusOr<std::string> aside =
      folder.MoveAside(Look().contents == Contents::kDamaged ? Log::kMayBeLost : Log::kExpected);
  if (!aside.ok()) {
    // A flag in the unit is not visible here.
    const bool lacks_log = absl::IsFailedPrecondition(aside.status());
    return failed(std::string(aside.status().message()) +
                  (lacks_log ? ". Set ETCD_WAL_DIR in " + std::string(kServiceSettings) + " instead of the flag" : ""));
  }
  ForgetReturn();
  moved_to_ = *aside;
  std::cout << why << "The old data is in " << *aside;
  if (!wal_dir().empty()) std::cout << " and " << wal_dir() << aside->substr(aside->rfind('/'));
  std::cout << "\n";
  return ForgetMember();
}

// The token stays in the file: without it, a node that has lost its disk would start a cluster of its own.
SettingChanges Setup::Changes() const {
  SettingChanges changes = {{"ETCD_SELF_HEALING", joins() ? "" : "true"}, {"ETCD_JOIN", plan_.target}};
  if (awaits_acceptance_) changes.clear();
  if (!plan_.name.empty()) changes.emplace_back("ETCD_NAME", plan_.name);
  if (!plan_.zone.empty()) changes.emplace_back("ETCD_ZONE", plan_.zone);
  if (!plan_.address.empty()) changes.emplace_back(kAddressVariable, plan_.address);
  if (plan_.kubernetes.has_value()) changes.emplace_back(kProxyPortVariable, ProxyPortIn(settings_));
  if (cluster_file_.has_value() && !plan_.moves_data_aside) return changes;
  if (joins() || IsWithoutMember(Look())) changes.emplace_back(kClusterState, "");
  return changes;
}

absl::Status Setup::Write(const SettingChanges& changes) {
  REGENT_ASSIGN_OR_RETURN(settings_, ParseEnvironmentFile(ChangeSettings(settings_, changes)));
  std::error_code ignored;  // the file cannot be written either
  std::filesystem::create_directories(std::filesystem::path(kServiceSettings).parent_path(), ignored);
  return WritePrivateFile(kServiceSettings, settings_.text);
}

absl::Status Setup::Configure() {
  const auto before = settings_.variables;
  if (!is_repeated_) REGENT_RETURN_IF_ERROR(Write(Changes()));
  has_new_settings_ = settings_.variables != before;
  // The node needs the newest file only after it has lost its data, so it does not restart for that.
  if (const std::string former = SettingIn(settings_, "ETCD_JOIN");
      cluster_file_.has_value() && !former.empty() && former != plan_.target) {
    REGENT_RETURN_IF_ERROR(Write({{"ETCD_JOIN", plan_.target}}));
    is_repeated_ = false;
  }
  REGENT_ASSIGN_OR_RETURN(const std::string program, InstallService());
  if (!program.empty()) std::cerr << "The program is installed as " << program << ".\n";
  return absl::OkStatus();
}

// The cluster may have removed this node while it was off. Its server learns that only now, and ends.
absl::Status Setup::Start() {
  const absl::Status started = AwaitStart();
  if (started.ok() || absl::IsDeadlineExceeded(started))
    return awaits_acceptance_ ? StoreAcceptedFile(started) : started;
  if (!joins()) return {started.code(), std::string(started.message()) + "\nThe service is stopped."};
  const Surveyed found = Look();
  if (!found.removed_by.has_value()) return KeepFormerMember(started);
  REGENT_RETURN_IF_ERROR(CheckJoin(found));
  if (std::exchange(is_repeated_, false)) REGENT_RETURN_IF_ERROR(Configure());
  return AwaitStart();
}

// `started` is the result of the wait for the node, which runs with its data.
absl::Status Setup::StoreAcceptedFile(const absl::Status& started) {
  if (!FindFileInTokens().has_value())
    return absl::FailedPreconditionError(started.ok() ? kFileIsNotAccepted : kFileIsUnknown);
  awaits_acceptance_ = was_running_ = false;
  REGENT_RETURN_IF_ERROR(ForbidFounding());  // the node writes its second member file only when it has a quorum
  REGENT_RETURN_IF_ERROR(Write(Changes()));
  return started;
}

// From now on, a start without data is an error. Otherwise, the first node of a cluster would begin a new, empty one if its
// disk is lost or not mounted.
absl::Status Setup::KeepCluster() {
  if (joins() || SettingIn(settings_, kClusterState) == "existing") return absl::OkStatus();
  is_repeated_ = false;
  return Write({{kClusterState, "existing"}});
}

// The reason why a wait has timed out, or else the first line of the answer.
std::string WhatIsMissing(const absl::StatusOr<ControlResponse>& response) {
  if (response.ok() && !response->missing.empty()) return response->missing;
  const std::string said = response.ok() ? response->body : std::string(response.status().message());
  return said.substr(0, said.find('\n'));
}

// Returns how far the copy is; nullopt if none runs. A server that was killed leaves the folder behind.
std::optional<std::string> Setup::DescribeCopy() const {
  std::error_code ignored;
  if (!std::filesystem::exists(layout::In(layout::SnapshotFolder(data_dir()), layout::kReceiving), ignored))
    return std::nullopt;
  const absl::StatusOr<ControlResponse> response =
      Ask("GET", "/status?wait=settled&timeout=1ms", std::chrono::seconds(1));
  if (!response.ok()) return std::nullopt;
  return response->exit_code == kExitDone ? "the node has the cluster's data" : WhatIsMissing(response);
}

// Says which machines of the cluster file the node waits for; empty: none.
std::string Setup::AwaitedMachines() const {
  const absl::StatusOr<ControlResponse> response = Ask("GET", "/create", std::chrono::seconds(1));
  return response.ok() && response->exit_code == kExitDone ? WhatIsMissing(response) : "";
}

bool Setup::WaitsForMachines() {
  waits_for_ = AwaitedMachines();
  if (const auto tokens = waits_for_.empty() ? FindFileInTokens() : std::nullopt;
      tokens && tokens->exit_code != kExitDone)
    waits_for_ = "this node waits for the other members of its cluster";
  return !waits_for_.empty();
}

absl::Status Setup::AwaitStart() {
  const TerminalLine progress;
  StartDeadline deadline(SteadyNow());
  std::string missing = "the server is starting";
  was_running_ = !plan_.waits && !has_new_settings_ && Ask("GET", "/status", kSyncPatience).ok();
  ServiceStart start(has_new_settings_);
  std::optional<absl::Status> started;
  const std::string log = wal_dir().empty() ? layout::DefaultLogFolder(data_dir()) : wal_dir();
  std::filesystem::file_time_type log_changed = LastChangeIn(log);
  while (!deadline.HasPassed(SteadyNow())) {
    if (const std::optional<std::string> copy = DescribeCopy()) {
      missing = *copy;
      deadline.OnCopying(SteadyNow());
    } else if (const auto before = std::exchange(log_changed, LastChangeIn(log));
               joins() && before != log_changed && !IsInSync("", std::chrono::milliseconds(1))) {
      missing = Printable(name()) + " is receiving the cluster's log";
      deadline.OnLogChanged(SteadyNow());
    }
    progress.Show(missing);
    if (!started) {
      started = start.Result();
      if (!started) poll(nullptr, 0, kPollMilliseconds);
      if (const std::string status = started ? "" : StatusOfService(); !status.empty()) missing = status;
      if (!started && !plan_.waits && WaitsForMachines()) return absl::OkStatus();
      continue;
    }
    if (!started->ok()) {
      StopService();  // systemd would try again and again
      return *started;
    }
    const absl::StatusOr<ControlResponse> response =
        Ask("GET", "/status?wait=settled&timeout=1s", std::chrono::seconds(1));
    if (response.ok() && response->exit_code == kExitDone) return absl::OkStatus();
    if (!plan_.waits && WaitsForMachines()) return absl::OkStatus();
    if (!response.ok()) poll(nullptr, 0, kPollMilliseconds);
    missing = WhatIsMissing(response);
  }
  const bool may_be_cut_off = joins() && !IsInSync("", std::chrono::milliseconds(1));
  const std::string goes_on =
      "the service runs, but " + missing + ". It goes on by itself; regent status --wait=settled waits for it.";
  if (cluster_file_.has_value()) {
    if (AwaitedMachines().empty()) return absl::DeadlineExceededError(goes_on);
    return absl::DeadlineExceededError(
        goes_on +
        "\nAll machines of the cluster file must run regent join with it, and reach each other on their peer ports.");
  }
  return absl::DeadlineExceededError(
      goes_on + (may_be_cut_off
                     ? "\nThe machines must reach each other on their peer ports, in both directions. Check the "
                       "firewalls. If the machines share another network, put the member's address in that network "
                       "before the token, or name this machine's card with --address."
                     : ""));
}

absl::Status Setup::SetUpKubernetes() {
  if (!kubernetes_.has_value()) return absl::OkStatus();
  if (!kubernetes_->is_done()) {
    is_repeated_ = false;
    REGENT_ASSIGN_OR_RETURN(const ControlResponse node,
                            Ask("GET", "/status?format=json&node=" + PercentEncode(name()), kPatience));
    const absl::Status ran = kubernetes_->Run(AddressInNodeStatus(node.body, LocalAddresses()),
                                              name() == DefaultName(ThisMachine().host_name) ? "" : name());
    const char* const restored = plan_.restore.empty() ? "" : "\nThe restore is complete, so leave out its flags.";
    if (!ran.ok()) return {ran.code(), std::string(ran.message()) + restored};
  }
  if (joins()) return absl::OkStatus();
  const absl::StatusOr<std::string> invitation = InviteToKubernetes(
      settings_, {.method = "POST", .target = "/token", .timeout = kPatience, .kubernetes_ttl = TokenTerms().ttl});
  invitation_ = invitation.value_or("");
  if (invitation.ok()) return absl::OkStatus();
  return absl::UnavailableError("Kubernetes is set up, but there is no command for the other machines: " +
                                std::string(invitation.status().message()) +
                                "\nTo try again, run regent token --kubernetes.");
}

void Setup::PrintResult() {
  if (!waits_for_.empty()) {
    std::cout << (was_running_ ? "Nothing has changed. " : "") << "The service runs, and " << Printable(waits_for_)
              << ".\n";
    return;
  }
  if (!joins()) KeepOutputPrivate();
  const std::string socket = "unix://" + ClientSocketOf(settings_);
  const std::string command = joins() || kubernetes_.has_value()
                                  ? invitation_
                                  : Ask("POST", "/token", kPatience).value_or(ControlResponse()).body;
  const std::string address = ParseJoinTarget(ReadJoinAddress(command).value_or("")).value_or(JoinTarget()).host;
  const bool ignores_options = !DescribeIgnoredOptions(plan_.kubernetes.value_or(KubernetesPlan())).empty();
  if (is_repeated_)
    std::cout << "Nothing has changed: the node already runs" << (ignores_options ? ".\n" : " with these settings.\n");
  std::cout << (joins()
                    ? Printable(name()) + (Look().is_spare ? " has joined the cluster as a spare."
                                                           : " has joined the cluster and is in sync.")
                    : "Regent is running on " + Printable(name()) + (address.empty() ? "" : " (" + address + ")") + ".")
            << (kubernetes_.has_value()
                    ? "\n" + kubernetes_->ResultText()
                    : " To use it for Kubernetes on this machine:\n  kube-apiserver --etcd-servers=" +
                          SettingIn(settings_, "ETCD_ADVERTISE_CLIENT_URLS", socket) + " …\n");
  if (!joins()) {
    const bool is_guess = !address.empty() && GuessesAddress();
    std::cout << InvitationAfter(plan_.restore, command)
              << (is_guess ? DescribeAlternatives(address, CardAddresses()) : "");
    std::cout << "Status page: " << SettingIn(settings_, "ETCD_LISTEN_METRICS_URLS", "http://127.0.0.1:2381")
              << " (for curl, add /status)\n";
  }
  const absl::StatusOr<ControlResponse> status = Ask("GET", "/status", kPatience);
  if (status.ok()) std::cout << status->body.substr(0, status->body.find('\n') + 1);
}

int Fail(std::string_view command, std::string_view why) {
  std::cerr << "regent " << command << ": " << why << "\n";
  return kExitNot;
}

}  // namespace

bool HaveSameIssuer(const std::string& one, const std::string& other) {
  if (const std::optional<ClusterFile> file = ReadClusterFile(one).value_or(std::nullopt))
    return file->secret == ReadClusterFile(other).value_or(std::nullopt).value_or(ClusterFile()).secret;
  const absl::StatusOr<JoinTarget> first = ParseJoinTarget(one), second = ParseJoinTarget(other);
  return first.ok() && second.ok() && first->token.issuer_key == second->token.issuer_key;
}

bool IsFromThatCluster(const std::vector<std::string>& keys, const std::string& target) {
  const absl::StatusOr<JoinTarget> parsed = ParseJoinTarget(target);
  return parsed.ok() && std::find(keys.begin(), keys.end(), parsed->token.issuer_key) != keys.end();
}

int RunSetup(std::string_view name, const std::vector<std::string>& arguments) {
  SetupPlan plan = PlanSetup(name, arguments);
  if (plan.help) {
    std::cout << SetupHelp(name);
    return kExitDone;
  }
  if (!plan.error.empty()) {
    std::cerr << UsageErrorText(name, plan.error);
    return kExitNoAnswer;
  }
  if (!HasSystemd() && plan.kubernetes.has_value())
    return Fail(name, "--kubernetes needs systemd, which this machine does not have. Run kubeadm yourself instead");
  if (!HasSystemd() && !plan.restore.empty()) {
    const std::string in = std::string(" --data-dir=") + kDataDirectory;
    return Fail(
        name, "this machine has no systemd. These commands do the same:\n  regent restore SOURCE --self-healing" + in +
                  "\n  regent --self-healing" + in + " &" +
                  "\nregent status then says whether the archive or the witness must be started again.");
  }
  if (!HasSystemd()) {
    return Fail(name,
                "this machine has no systemd. Start the server with a flag instead, which does the same:\n  regent " +
                    std::string(name == "init" ? "--self-healing" : "--join=@FILE") + " --data-dir=" + kDataDirectory +
                    (plan.address.empty() ? "" : " --address=" + Printable(plan.address)) +
                    " --member-file-dir=" + kMemberFileDirectory +
                    (name == "init" ? "" : "\nFILE contains ADDRESS/TOKEN, or is a cluster file."));
  }
  if (geteuid() != 0) return Fail(name, "run the command as root: it changes a system service");
  if (plan.target == "-") {
    const bool is_typed = isatty(STDIN_FILENO) == 1;
    if (is_typed) std::cerr << "ADDRESS/TOKEN: " << std::flush;
    plan.target.clear();
    // A program may keep the input open after the line with the address. A cluster file is read to its end.
    for (std::string line; std::ssize(plan.target) < kTokenFileBytesMax && std::getline(std::cin, line);) {
      plan.target += line;
      const absl::StatusOr<std::string> address = ReadJoinAddress(plan.target);
      if ((is_typed || address.ok()) && !UnpackClusterFile(address.value_or("")).has_value()) break;
      plan.target += '\n';
    }
    if (plan.target.find_first_not_of(" \t\r\n") == std::string::npos)
      return Fail(name, "the standard input has no address and token");
  }
  Setup setup(plan);
  for (const auto step :
       {&Setup::ReadSettings, &Setup::MountDisks, &Setup::CheckPlan, &Setup::CheckKubernetes, &Setup::CheckData,
        &Setup::Configure, &Setup::Start, &Setup::KeepCluster, &Setup::Archive, &Setup::SetUpKubernetes}) {
    if (const absl::Status done = (setup.*step)(); !done.ok()) {
      // The server's advice does not know that this machine needs a token for Kubernetes.
      const char* const token = plan.kubernetes.has_value() ? "'regent token --kubernetes'" : "'regent token'";
      return Fail(name, absl::StrReplaceAll(done.message(), {{"'regent token'", token}}));
    }
  }
  setup.PrintResult();
  return kExitDone;
}

}  // namespace regent::server
