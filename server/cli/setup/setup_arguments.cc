#include "server/cli/setup/setup_arguments.h"

#include <algorithm>
#include <array>
#include <utility>

#include "server/cli/setup/setup_restore.h"

namespace regent::server {
namespace {

const std::array<Command, 2>& SetupTable() {
  static const std::array<Command, 2> kCommands = {
      {{.name = "init",
        .arguments = "",
        .summary = "Start a new cluster here, empty or from a backup.",
        .details =
            "Writes the settings to /etc/default/regent, starts the system service, and prints the command that\n"
            "adds another machine. With --kubernetes, the machine needs kubeadm, kubectl, the kubelet and a running\n"
            "container runtime. After a failure, correct the cause and run the command again.\n",
        .examples = "  regent init\n"
                    "  regent init --kubernetes\n"
                    "  regent init --name=n1 --zone=a --address=eth1\n"
                    "  regent init --restore /root/backups --move-data-aside\n"
                    "  regent init --restore site.archive --time \"10m ago\"\n",
        .flags = {"--name=",           "--zone=",           "--address=",
                  "--kubernetes",      "--kubeadm-config=", "--ten-year-certificates",
                  "--restore=",        "--move-data-aside", "--time=",
                  "--revision=",       "--timeline=",       "--rehearsal",
                  "--keep-revisions",  "--skip-hash-check", "--allow-incomplete",
                  "--source-wal-dir=", "--credentials=",    "--endpoint=",
                  "--region=",         "--cacert=",         "--proxy="},
        .words = {},
        .asks_server = false},
       {.name = "join",
        .arguments = "ADDRESS/TOKEN | @FILE",
        .summary = "Add this machine to a cluster.",
        .details =
            "regent token prints the command on a machine of the cluster. With - instead of ADDRESS/TOKEN, the\n"
            "command reads it from standard input; with @FILE, from a file. FILE may also be a cluster file from\n"
            "regent prepare. The machine then joins that cluster, or creates it with the others that the file lists.\n",
        .examples = "  regent join 10.0.0.1:2380/TOKEN\n"
                    "  regent join 10.0.0.1:2380/TOKEN --kubernetes\n"
                    "  regent join @/root/token --zone=b\n"
                    "  regent join @shop-17.cluster --no-wait\n",
        .flags = {"--name=", "--zone=", "--address=", "--kubernetes", "--kubeadm-config=", "--move-data-aside",
                  "--no-wait"},
        .words = {},
        .asks_server = false}}};
  return kCommands;
}

constexpr auto kSetupFlags = std::to_array<FlagText>({
    {"--name=", "  --name=NAME         the name of the node; by default, its present name, else the host name\n"},
    {"--zone=", "  --zone=ZONE         the failure domain of this machine, such as a data center\n"},
    {"--address=",
     "  --address=IP|CARD   where the other machines reach this one; by default, the node finds that out\n"},
    {"--kubernetes", "  --kubernetes        also run kubeadm, which makes this machine an API server and a worker\n"},
    {"--kubeadm-config=",
     "  --kubeadm-config=FILE\n                      your own configuration for kubeadm; Regent adds its settings\n"},
    {"--ten-year-certificates",
     "  --ten-year-certificates\n                      Kubernetes' certificates are valid for ten years instead of "
     "one\n"},
    {"--restore=",
     "  --restore=SOURCE    begin with the data of a site file's archive, a backup, or any source of regent restore\n"},
    {"--time=", "  --time=TIME         restore this second, such as 2026-01-02T03:04:05Z or \"10m ago\"\n"},
    {"--revision=", "  --revision=N        restore this revision; by default, the newest one\n"},
    {"--timeline=", "  --timeline=ID       restore from this timeline; regent archive list shows them\n"},
    {"--rehearsal",
     "  --rehearsal         only try the restore: contact no member, and start no archive, witness or reports\n"},
    {"--keep-revisions",
     "  --keep-revisions    keep the source's revision and history, so that later revisions repeat\n"},
    {"--skip-hash-check", "  --skip-hash-check   as in regent restore\n"},
    {"--allow-incomplete", "  --allow-incomplete  as in regent restore\n"},
    {"--source-wal-dir=", "  --source-wal-dir=DIR\n                      as in regent restore\n"},
    {"--credentials=", "  --credentials=FILE  instead of those in the site file\n"},
    {"--endpoint=", "  --endpoint=URL      instead of that in the site file\n"},
    {"--region=", "  --region=NAME       instead of that in the site file\n"},
    {"--cacert=", "  --cacert=FILE       instead of that in the site file\n"},
    {"--proxy=", "  --proxy=URL         instead of that in the site file\n"},
    {"--move-data-aside", "  --move-data-aside   keep the data of this machine's former cluster beside the new data\n"},
    {"--no-wait", "  --no-wait           with a cluster file: also succeed if the node waits for other machines\n"},
});

const Command& FindSetup(std::string_view name) {
  return name == SetupTable()[0].name ? SetupTable()[0] : SetupTable()[1];
}

// Names and zones stand in a file that systemd parses.
bool IsPlain(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.' ||
           c == '_';
  });
}

// Empty: there is none.
std::string FindRestoreError(const SetupPlan& plan) {
  if (plan.restore.empty()) return plan.moves_data_aside ? "--move-data-aside needs --restore" : "";
  if (plan.restore.contains("rehearsal") && plan.kubernetes.has_value()) {
    return "with --kubernetes, a rehearsal would run the real workloads a second time, with their real Secrets. Leave "
           "the "
           "flag out, and check the data with etcdctl or regent usage";
  }
  return std::string(ReadRestoreFlags(plan.restore).status().message());
}

}  // namespace

std::vector<SubCommand> SetupCommands() {
  std::vector<SubCommand> commands;
  for (const Command& command : SetupTable()) commands.push_back(DescribeCommand(command, kSetupFlags));
  return commands;
}

SetupPlan PlanSetup(std::string_view name, const std::vector<std::string>& arguments) {
  const SplitArguments split = Split(FindSetup(name), arguments);
  SetupPlan plan{.help = split.help, .error = split.error};
  for (const auto& [flag, value] : split.flags) {
    if (flag == "move-data-aside") plan.moves_data_aside = true;
    if (flag == "no-wait") plan.waits = false;
    if (flag == "name") plan.name = value;
    if (flag == "zone") plan.zone = value;
    if (flag == "address") plan.address = value;
    if (flag == "address" && value.empty()) plan.error = "--address needs an IP address or the name of a network card";
    if (IsRestoreFlag(flag)) plan.restore[flag] = value;
    const bool is_valid = (flag != "name" && flag != "zone") || (!value.empty() && IsPlain(value));
    if (!is_valid) plan.error = "--" + flag + " must consist of letters, digits, \".\", \"_\" and \"-\"";
  }
  if (std::string error = PlanKubernetes(split, plan.kubernetes); !error.empty()) plan.error = std::move(error);
  if (name == "init") {
    if (std::string error = FindRestoreError(plan); !error.empty()) plan.error = std::move(error);
  }
  const size_t expected = name == "join" ? 1 : 0;
  if (split.words.size() > expected) plan.error = "too many arguments";
  const bool lacks_target = split.words.size() < expected || (expected == 1 && split.words[0].empty());
  if (plan.error.empty() && lacks_target) {
    plan.error = "the address and the token are missing; regent token prints them on a machine of the cluster";
  }
  if (plan.error.empty() && !plan.help && expected == 1) plan.target = split.words[0];
  return plan;
}

std::string SetupHelp(std::string_view name) { return HelpText(FindSetup(name), kSetupFlags); }

}  // namespace regent::server
