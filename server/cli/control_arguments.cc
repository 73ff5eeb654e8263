#include "server/cli/control_arguments.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "absl/strings/str_replace.h"
#include "server/admin/control_endpoints.h"
#include "server/base/bucket/place.h"
#include "server/base/bucket/place_bytes.h"
#include "server/base/bucket/site_files.h"
#include "server/base/config/duration.h"
#include "server/base/runtime/percent_encoding.h"
#include "server/cli/archive/archive_start.h"
#include "server/cli/command_line.h"
#include "server/features/fleet/fleet_reporter.h"
#include "server/startup/start/cluster_file.h"

namespace regent::server {
namespace {

constexpr char kDrainDetails[] =
    "Moves the node's vote and its leadership to other nodes, and returns when the node can be switched\n"
    "off. If no other node can take over, the node keeps its vote. The command then succeeds only if the\n"
    "cluster works without it; otherwise it changes nothing and says what to do. Without NODE, it drains\n"
    "the node of this machine.\n";

constexpr char kSetDetails[] =
    "  name=shop-17  the cluster's name, for the status and the metrics; name= removes it\n"
    "  voters=5     how many nodes vote, if there are enough: 1, 3, 5 or 7; 5 survive two failures, 3 survive one\n"
    "  standbys=3   how many more nodes hold the data, from 0 to 12; all others are spares\n"
    "  healing=on   the cluster replaces lost voters by itself\n"
    "  event-guard=on  with healing on, Kubernetes events are refused from 80% of the quota\n"
    "  expect-backups=off  ends the warning that no node makes backups any more\n"
    "  upgrade=wait  after an upgrade, nodes can go back for seven days; hold extends that time, and finish ends it\n"
    "  NODE zone=b  the node's failure domain; zone= removes the setting\n"
    "  archive-interval=60s  how often the archive stores changes, from 1s to 1h\n"
    "  archive-keep=30d      how far back the archive can be restored, up to 3650d\n"
    "  archive-rate=0        limits its traffic to so many bytes a second, such as 1MiB; 0 is no limit\n"
    "  archive-metered=off   on: the cluster downloads nothing to verify the archive\n"
    "  archive-proxy=URL     replaces the proxy of the site file; archive-proxy= removes the setting\n"
    "  fleet=s3://BUCKET/PREFIX  reports the cluster's health there, for regent fleet; fleet= ends the reports.\n"
    "               It uses the archive's server and credentials, unless the following flags describe others\n";

std::vector<Command> CommandsOnNodes() {
  return {
      {.name = "status",
       .arguments = "[NODE]",
       .summary = "Print the state of the cluster, or of one node.",
       .details = "Exit code: 0 if the cluster is highly available, 1 if one more failure may stop it, 2 without a\n"
                  "quorum, 3 if no server answers. With --wait: 0 as soon as the states are reached.\n"
                  "On a terminal, the status has colours, unless the variable NO_COLOR is set.\n",
       .examples =
           "  regent status\n  regent status n2\n  regent status --watch\n  regent status --wait=ha --timeout=5m\n"
           "  regent status --strict --json\n",
       .flags = {"--json", "--watch", "--strict", "--wait=", "--timeout="},
       .words = {}},
      {.name = "drain",
       .arguments = "[NODE]",
       .summary = "Prepare a node for being switched off.",
       .details = kDrainDetails,
       .examples = "  regent drain\n"
                   "  regent drain n2 --timeout=5m\n",
       .flags = {"--timeout="},
       .words = {}},
      {.name = "undrain",
       .arguments = "[NODE]",
       .summary = "Let a drained node vote again.",
       .details = "",
       .examples = "  regent undrain\n"
                   "  regent undrain n2\n",
       .flags = {},
       .words = {}},
      {.name = "remove",
       .arguments = "NODE",
       .summary = "Remove a node from the cluster for good.",
       .details = "Drains the node first. The node may be unreachable, and it may be the one of this machine.\n",
       .examples = "  regent remove n2\n",
       .flags = {"--yes", "--timeout="},
       .words = {}},
      {.name = "create",
       .arguments = "",
       .summary = "Create a prepared cluster without a missing machine.",
       .details = "The machines of a cluster file wait until all listed machines answer. If one never comes, run this\n"
                  "command once, on the first of the other listed machines. The missing machine can join later.\n"
                  "If that machine has ever been in the cluster, start it instead: the new cluster is empty.\n",
       .examples = "  regent create --without=10.0.0.3\n",
       .flags = {"--without="},
       .words = {}},
      {.name = "recover",
       .arguments = "",
       .summary = "Continue on this node after the quorum was lost for good.",
       .details =
           "Without --yes, the command lists the nodes that respond and names the one with the most up-to-date\n"
           "log. With --yes, that node continues alone; run the command there. Writes that only the lost nodes\n"
           "have are lost. As long as enough of the lost nodes can be started again, start them instead.\n"
           "If no node can start because their logs are lost, it shows how far this machine's store reaches, and\n"
           "--yes continues with that store. For a separate log directory, set ETCD_WAL_DIR.\n",
       .examples = "  regent recover\n"
                   "  regent recover --yes\n",
       .flags = {"--yes"},
       .words = {}}};
}

std::vector<Command> CommandsOnRecords() {
  return {
      {.name = "confirm",
       .arguments = "",
       .summary = "Confirm the incidents that the status reports.",
       .details =
           "Ends the reports of lost writes, of different data and of the archive. Data that was kept aside stays.\n",
       .examples = "  regent confirm\n",
       .flags = {},
       .words = {}},
      {.name = "get",
       .arguments = "[SETTING]",
       .summary = "Print the settings of the cluster.",
       .details = "Each line has the form that regent set accepts. With SETTING, the command prints only its value.\n"
                  "The list omits standbys, name, fleet and upgrade while they have their defaults.\n"
                  "The exit code is 1 without a quorum, because the values may then be outdated.\n",
       .examples = "  regent get\n  regent get voters\n  regent get --json\n",
       .flags = {"--json"},
       .words = {"voters", "standbys", "healing", "event-guard", "expect-backups", "archive-interval", "archive-keep",
                 "archive-rate", "archive-metered", "archive-proxy", "name", "fleet", "upgrade"}},
      {.name = "set",
       .arguments = "SETTING=VALUE | NODE zone=NAME",
       .summary = "Change a setting of the cluster.",
       .details = kSetDetails,
       .examples = "  regent set voters=5\n"
                   "  regent set archive-rate=1MiB\n"
                   "  regent set n2 zone=b\n"
                   "  regent set fleet=s3://backups/fleet\n",
       .flags = {"--endpoint=", "--region=", "--credentials=", "--cacert=", "--proxy="},
       .words = {"voters=3", "voters=5", "standbys=3", "healing=on", "healing=off", "event-guard=on", "event-guard=off",
                 "expect-backups=off", "archive-interval=", "archive-keep=", "archive-rate=", "archive-metered=on",
                 "archive-metered=off", "archive-proxy=", "name=", "fleet=", "upgrade=wait", "upgrade=hold",
                 "upgrade=finish"}},
      {.name = "backup",
       .arguments = "",
       .summary = "Back up the store of this node now.",
       .details =
           "With --to, the command writes the backup itself. Otherwise, the server writes it into its --backup-dir.\n"
           "Either way, only new files are copied. The command returns when the backup is complete and was read back.\n"
           "The last line of the output is the path for regent restore.\n"
           "A node without a quorum may lack the latest writes. The command then warns, and with --to it exits with "
           "1.\n",
       .examples = "  regent backup --to /root/backups\n  regent backup\n  regent backup --list\n",
       .flags = {"--to=", "--list", "--json"},
       .words = {}},
      {.name = "token",
       .arguments = "[list | revoke | accept FILE]",
       .summary = "Print a command that adds a machine to the cluster.",
       .details =
           "Run the printed command on the new machine. It contains a secret, with which any machine can join.\n"
           "regent token list shows the valid tokens without their secrets. regent token revoke invalidates "
           "them all,\nand the cluster file. regent token accept lets machines join with a file from regent prepare.\n",
       .examples = "  regent token\n"
                   "  regent token --ttl=30d --uses=2\n"
                   "  regent token --kubernetes\n"
                   "  regent token list\n"
                   "  regent token revoke\n"
                   "  regent token accept shop-17.cluster\n",
       .flags = {"--ttl=", "--uses=", "--kubernetes", "--json"},
       .words = {"list", "revoke", "accept"}}};
}

const std::vector<Command>& Commands() {
  static const std::vector<Command> kCommands = [] {
    std::vector<Command> all = CommandsOnNodes();
    std::ranges::move(CommandsOnRecords(), std::back_inserter(all));
    return all;
  }();
  return kCommands;
}

const Command* Find(std::string_view name) {
  for (const Command& command : Commands()) {
    if (command.name == name) return &command;
  }
  return nullptr;
}

constexpr auto kFlagTexts = std::to_array<FlagText>({
    {"--to=",
     "  --to=DIR         back up into this directory, which is created if its parent exists; nothing there is "
     "deleted\n"},
    {"--list", "  --list           only list the backups in the server's --backup-dir\n"},
    {"--json", "  --json           print JSON; docs/reference/json.md lists the fields\n"},
    {"--watch", "  --watch          print the status every two seconds, until Ctrl-C\n"},
    {"--strict", "  --strict         also exit with 1 if the status has any warning\n"},
    {"--wait=",
     "  --wait=STATES    wait until the cluster is highly available (ha), or until the node is in sync (synced),\n"
     "                   can be stopped (stoppable) or has its final role (settled), or until Kubernetes has two\n"
     "                   live API servers (kubernetes); commas separate states\n"},
    {"--without=", "  --without=LIST   the addresses of the missing machines, as in the cluster file\n"},
    {"--timeout=", "  --timeout=60s    how long to wait\n"},
    {"--yes", "  --yes            do it even though the cluster loses its high availability or data\n"},
    {"--data-dir=",
     "  --data-dir=DIR   the data directory of this machine's node. Default: $ETCD_DATA_DIR, else ./default.etcd\n"
     "                   unless only the service runs, else the one in /etc/default/regent, else /var/lib/regent\n"},
    {"--control-socket=",
     "  --control-socket=PATH\n"
     "                   the server's socket. Default: control.sock in the data directory, else "
     "$ETCD_CONTROL_SOCKET\n"},
    {"--ttl=", "  --ttl=1h         how long nodes can join with the token, up to 365d\n"},
    {"--uses=", "  --uses=N         how many nodes can join with it; by default, any number\n"},
    {"--kubernetes", "  --kubernetes     the command also adds the machine to Kubernetes; --ttl is then at most 2h\n"},
});

std::string CheckWords(const Command& command, const std::vector<std::string>& words) {
  if (command.name == "set") {
    const bool valid =
        (words.size() == 1 &&
         (words[0].starts_with("voters=") || words[0].starts_with("standbys=") || words[0].starts_with("healing=") ||
          words[0].starts_with("expect-backups=") || words[0].starts_with("event-guard=") ||
          words[0].starts_with("name=") || words[0].starts_with("fleet=") || words[0].starts_with("upgrade=") ||
          (words[0].starts_with("archive-") && words[0].find('=') != std::string::npos))) ||
        (words.size() == 2 && words[1].starts_with("zone="));
    return valid ? ""
                 : "expected voters=NUMBER, standbys=NUMBER, healing=on, healing=off, expect-backups=off, "
                   "event-guard=on, event-guard=off, archive-NAME=VALUE, name=NAME, fleet=PLACE, upgrade=wait, "
                   "upgrade=hold, upgrade=finish, or NODE zone=NAME";
  }
  if (command.name == "remove" && words.empty()) return "name the node to remove";
  if (command.arguments.empty() && !words.empty()) return "unexpected argument \"" + words[0] + "\"";
  if (command.name == "token" && !words.empty() && words[0] == "accept")
    return words.size() == 2 ? "" : "accept takes one cluster file, which regent prepare prints";
  if (command.name == "token" && !words.empty() && words[0] != "list" && words[0] != "revoke") {
    return "unexpected argument \"" + words[0] + "\"; only list, revoke and accept are possible";
  }
  return words.size() > 1 ? "unexpected argument \"" + words[1] + "\"" : "";
}

bool HasFlag(const SplitArguments& parsed, std::string_view name) {
  return std::ranges::any_of(parsed.flags, [name](const auto& flag) { return flag.first == name; });
}

// Refuses the flags that would have no effect.
std::string CheckFlags(const SplitArguments& parsed) {
  const auto has = [&parsed](std::string_view name) { return HasFlag(parsed, name); };
  if (std::ranges::count(parsed.flags, std::pair<std::string, std::string>("to", "")) > 0)
    return "--to needs a directory";
  if (has("to") && has("list"))
    return "--list shows the server's --backup-dir. For another directory, run regent restore --list DIR";
  if (has("watch") && (has("wait") || has("strict")))
    return "--watch never ends, so it cannot be combined with --wait or --strict";
  return "";
}

std::string CheckTokenFlags(const SplitArguments& parsed) {
  if (HasFlag(parsed, "kubernetes") && (HasFlag(parsed, "data-dir") || HasFlag(parsed, "control-socket")))
    return "--kubernetes works only with the system service, so it takes neither --data-dir nor --control-socket";
  if (parsed.words.empty()) return "";
  const bool has_terms = HasFlag(parsed, "ttl") || HasFlag(parsed, "uses") || HasFlag(parsed, "kubernetes");
  if (parsed.words[0] == "list") return has_terms ? "list takes only --json" : "";
  return has_terms || HasFlag(parsed, "json") ? parsed.words[0] + " takes no flags" : "";
}

// kubeadm deletes the certificates that it has uploaded for a join after two hours.
std::string SetKubernetesTtl(const SplitArguments& parsed, ControlRequest& request) {
  absl::StatusOr<std::chrono::nanoseconds> ttl = TokenTerms().ttl;
  for (const auto& [flag, value] : parsed.flags) {
    if (flag == "ttl") ttl = ParseOwnDuration(value);
  }
  if (!ttl.ok()) return "--ttl: " + std::string(ttl.status().message());
  if (*ttl < std::chrono::seconds(1) || *ttl > std::chrono::hours(2))
    return "with --kubernetes, --ttl must be from 1s to 2h, because kubeadm keeps its certificates for a join no "
           "longer";
  request.kubernetes_ttl = std::chrono::duration_cast<std::chrono::seconds>(*ttl);
  return "";
}

std::vector<FlagText> ControlFlagTexts() { return WithPlaceFlags({kFlagTexts.begin(), kFlagTexts.end()}); }

// The request has the place in its body, because the place may have credentials.
// The server needs only the file's hash and its name.
ParsedControl WithClusterFile(const std::string& path, ControlRequest request) {
  const absl::StatusOr<std::optional<ClusterFile>> file = ReadClusterFile(path.starts_with('@') ? path : "@" + path);
  if (!file.ok())
    return {.error = absl::StrReplaceAll(std::string(file.status().message()), {{"the file of --join, ", ""}})};
  if (!file->has_value()) return {.error = path + " has a join token instead of a cluster file"};
  request.body = (*file)->Hash() + (*file)->name;
  return {.request = std::move(request)};
}

ParsedControl ParseSetFleet(const SplitArguments& parsed) {
  ControlRequest request{.method = "POST", .target = kSetFleetPath, .timeout = std::chrono::minutes(5)};
  PlaceFlags flags;
  for (const auto& [flag, value] : parsed.flags) {
    if (std::string error = SetRequestFlag(flag, value, request); !error.empty()) return {.error = std::move(error)};
    if (IsPlaceFlag(flag)) flags[flag] = value;
  }
  absl::StatusOr<BucketPlace> place = BucketPlace{.to = parsed.words[0].substr(parsed.words[0].find('=') + 1)};
  if (!IsS3(*place) && !(place->to.empty() && flags.empty())) return {.error = "expected fleet=s3://BUCKET/PREFIX"};
  if (!flags.empty() && !flags.contains("credentials"))
    return {.error = "--" + flags.begin()->first + " needs --credentials: give the whole place"};
  if (!flags.empty()) place = PlaceWithFlags(*place, flags);
  if (!place.ok()) return {.error = std::string(place.status().message())};
  request.body = EncodePlace(*place);
  return {.request = std::move(request)};
}

}  // namespace

ParsedControl ParseControl(std::string_view name, const std::vector<std::string>& words) {
  const Command& command = *Find(name);
  const SplitArguments parsed = Split(command, words);
  if (parsed.help) return {.help = true};
  if (!parsed.error.empty()) return {.error = parsed.error};
  if (std::string error = CheckWords(command, parsed.words); !error.empty()) return {.error = std::move(error)};
  if (name == "create" && std::ranges::count(parsed.flags, "without", &std::pair<std::string, std::string>::first) != 1)
    return {.error = "name the missing machines in one flag, as in --without=10.0.0.3,10.0.0.4"};
  if (std::string error = name == "token" ? CheckTokenFlags(parsed) : CheckFlags(parsed); !error.empty())
    return {.error = std::move(error)};
  if (name == "set" && parsed.words.size() == 1 && parsed.words[0].starts_with("fleet=")) return ParseSetFleet(parsed);
  if (std::ranges::any_of(parsed.flags, [](const auto& flag) { return IsPlaceFlag(flag.first); }))
    return {.error = "only fleet= takes the flags for a bucket"};
  ControlRequest request{.method = "POST", .target = "/" + std::string(name)};
  if (name == "token" && !parsed.words.empty()) request.target += "/" + parsed.words[0];
  if (HasFlag(parsed, "strict")) request.target = kStrictStatusPath;
  if (name == "status" || name == "get" || request.target == "/token/list") request.method = "GET";
  const auto add = [&request](std::string_view parameter, std::string_view value) {
    request.target += request.target.find('?') == std::string::npos ? '?' : '&';
    request.target.append(parameter).append("=").append(PercentEncode(value));
  };
  // The first backup of a large store takes long.
  request.timeout = name == "backup" ? std::chrono::hours(24) : std::chrono::seconds(60);
  for (const auto& [flag, value] : parsed.flags) {
    if (std::string error = SetRequestFlag(flag, value, request); !error.empty()) return {.error = std::move(error)};
    if (flag == "data-dir" || flag == "control-socket") continue;
    if (flag == "list") request.method = "GET";
    if (flag == "wait") request.awaits_server = true;
    if (flag == "yes") request.is_confirmed = true;
    if (flag == "watch") request.repeats = true;
    if (flag == "to") request.backup_to = value;
    if (flag == "list" || flag == "watch" || flag == "strict" || flag == "to" || flag == "kubernetes") continue;
    flag == "json" ? add("format", "json") : add(flag, value);
  }
  if (std::string error = HasFlag(parsed, "kubernetes") ? SetKubernetesTtl(parsed, request) : ""; !error.empty())
    return {.error = std::move(error)};
  if (name == "token" && parsed.words.size() == 2) return WithClusterFile(parsed.words[1], std::move(request));
  if (name == "token") return {.request = std::move(request)};
  for (const std::string& word : parsed.words) {
    const size_t equals = word.find('=');
    const bool is_setting = name == "set" && equals != std::string::npos;
    is_setting ? add(word.substr(0, equals), word.substr(equals + 1)) : add(name == "get" ? "name" : "node", word);
  }
  return {.request = std::move(request)};
}

std::string ControlHelp(std::string_view name) { return HelpText(*Find(name), ControlFlagTexts()); }

std::vector<SubCommand> ControlCommands() {
  std::vector<SubCommand> commands;
  for (const Command& command : Commands()) commands.push_back(DescribeCommand(command, ControlFlagTexts()));
  return commands;
}

std::vector<FlagText> WithSocketFlags(std::vector<FlagText> texts) {
  for (const FlagText& text : kFlagTexts) {
    if (text.first == "--data-dir=" || text.first == "--control-socket=") texts.push_back(text);
  }
  return texts;
}

std::string SetRequestFlag(const std::string& flag, const std::string& value, ControlRequest& request) {
  if (flag == "data-dir") {
    if (value.empty()) return "--data-dir needs a directory";
    request.data_dir = value;
  } else if (flag == "control-socket") {
    if (value.empty()) return "--control-socket needs a path";
    request.socket = value;
  } else if (flag == "json") {
    request.is_json = true;
  } else if (flag == "timeout") {
    const absl::StatusOr<std::chrono::nanoseconds> timeout = ParseOwnDuration(value);
    if (!timeout.ok()) return "--timeout: " + std::string(timeout.status().message());
    request.timeout = *timeout;
  }
  return "";
}

}  // namespace regent::server
