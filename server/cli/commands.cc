#include "server/cli/commands.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <iostream>

#include "server/admin/operator_commands.h"
#include "server/base/config/flags.h"
#include "server/base/config/former_options.h"
#include "server/base/config/options.h"
#include "server/base/config/suggestion.h"
#include "server/base/config/version.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/server_log.h"
#include "server/cli/archive/archive.h"
#include "server/cli/control.h"
#include "server/cli/control_arguments.h"
#include "server/cli/demo/demo.h"
#include "server/cli/fleet.h"
#include "server/cli/inspect/inspect.h"
#include "server/cli/inspect/inspect_arguments.h"
#include "server/cli/move.h"
#include "server/cli/report.h"
#include "server/cli/setup/kubeadm_config.h"
#include "server/cli/setup/prepare.h"
#include "server/cli/setup/setup.h"
#include "server/cli/usage.h"
#include "server/cli/witness.h"
#include "server/startup/restore/restore.h"
#include "server/startup/restore/restore_arguments.h"

namespace regent::server {
namespace {

using Words = std::vector<std::string>;
using Environment = std::map<std::string, std::string>;

struct OwnCommand {
  SubCommand described;
  std::function<int(const Words& words, const Environment& environment)> run;  // `words` follow the command's name
};

bool StartedAsEtcd(std::string_view program) { return program.substr(program.rfind('/') + 1) == "etcd"; }

// It fits a terminal of 24 lines and 80 columns. A test checks that it names every command.
constexpr char kOverview[] = R"(Regent is a replacement for etcd that repairs itself.

Usage: regent COMMAND [ARGUMENT...]
       regent --data-dir DIR [FLAG...]   runs a server in the foreground

Set up   demo             Try a cluster of five nodes on this machine
         init, join       Start a cluster, also with Kubernetes, or join one
         token, prepare   Print a join command, or a file for all machines
         witness          Keep two machines highly available, with a bucket
         kubeadm          Print a configuration for kubeadm init
         move             Migrate from etcd or kine while clients keep running
Observe  status, fleet    Show the state of this cluster, or of many clusters
         usage            Show what fills the store
         inspect, report  Read a stopped node's data, or collect a bug report
Operate  get, set         Show or change the settings of the cluster
         drain, undrain   Prepare a node for being switched off, or end that
         remove           Remove a node from the cluster for good
Back up  backup, restore  Back up to a directory, or restore any backup
         archive          Back up continuously to S3, or undo a deletion
Recover  recover, create  Go on without a quorum, or begin without a machine
         confirm          Acknowledge the incidents that the status reports
Other    version, completion, help

regent help COMMAND has examples. regent help server lists the server's flags.
)";

// The index of the first argument that is neither a flag nor the value of one; arguments.size() if there is none.
size_t FindFirstWord(const Words& arguments) {
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    if (!argument.starts_with('-')) return i;
    if (argument == "--") break;
    const std::string name = argument.substr(argument.starts_with("--") ? 2 : 1);
    const Option* const option = FindOption(name);
    const FormerOption* const former = FindFormerOption(name);
    if (option != nullptr ? !IsSwitch(*option) : former != nullptr && !former->is_switch) ++i;
  }
  return arguments.size();
}

bool IsOnlyForServer(const std::string& argument) {
  if (!argument.starts_with('-')) return false;
  const std::string flag = argument.substr(argument.starts_with("--") ? 2 : 1);
  const std::string name = flag.substr(0, flag.find('='));
  return name != "data-dir" && name != "control-socket" && FindOption(name) != nullptr;
}

std::string UnknownCommandText(const std::string& word) {
  const std::string meant(SuggestCommand(word, OwnCommands()));
  return "there is no command \"" + Printable(word) + "\"." +
         (meant.empty() ? "" : " Did you mean \"" + meant + "\"?") + "\nregent --help lists the commands.\n";
}

int PrintHelp(const Words& words, const Environment&) {
  if (words.empty() || words[0] == "server") {
    std::cout << (words.empty() ? kOverview : BriefHelp());
    return EXIT_SUCCESS;
  }
  const std::vector<SubCommand> commands = OwnCommands();
  const auto found = std::find_if(commands.begin(), commands.end(),
                                  [&words](const SubCommand& command) { return command.name == words[0]; });
  if (found != commands.end()) {
    const auto part = std::ranges::find(found->parts, words[0] + " " + words.back(), &SubCommand::name);
    std::cout << (part == found->parts.end() ? found->text : part->text);
    return EXIT_SUCCESS;
  }
  std::cerr << "regent help: " << UnknownCommandText(words[0]);
  return UsageError::kUsage;
}

int PrintVersion(const Words& words, const Environment&) {
  const bool is_json = std::ranges::count(words, "--json") + std::ranges::count(words, "-json") > 0;
  std::cout << (is_json ? VersionJson() : VersionText("regent"));
  return EXIT_SUCCESS;
}

int PrintCompletion(const Words& words, const Environment&) {
  const std::string shell = words.empty() ? "" : words[0];
  const std::optional<std::string> script = CompletionScript(shell, OwnCommands());
  if (!script) std::cerr << "no completion for \"" << Printable(shell) << "\": use bash, zsh or fish\n";
  if (script) std::cout << *script;
  return script ? EXIT_SUCCESS : EXIT_FAILURE;
}

std::vector<OwnCommand> CommandsOnTheProgram() {
  return {
      {.described = {.name = "completion",
                     .help = "Print a completion script for the shell.",
                     .words = {"bash", "zsh", "fish"},
                     .flags = {"--help"},
                     .text = "Usage: regent completion bash|zsh|fish\n\nPrint a completion script for the shell. "
                             "The first line of the script says where to save it.\n\nExamples:\n"
                             "  regent completion bash >/etc/bash_completion.d/regent\n"},
       .run = PrintCompletion},
      {.described = {.name = "help",
                     .help = "List the commands, or explain one.",
                     .words = {},
                     .flags = {"--help"},
                     .text = "Usage: regent help [COMMAND | server]\n\nPrint the help of the command, or list the "
                             "flags of the server. "
                             "Without an argument, list the commands.\nregent --help=all also explains those flags of "
                             "etcd that have no effect.\n\n"
                             "Examples:\n  regent help archive start\n  regent help server\n"},
       .run = PrintHelp},
      {.described =
           {.name = "version",
            .help = "Print the version.",
            .words = {},
            .flags = {"--json", "--help"},
            .text = "Usage: regent version [--json]\n\nPrint the version of Regent and that of the compatible etcd.\n\n"
                    "  --json   print JSON\n\nExamples:\n  regent version\n  regent version --json\n"},
       .run = PrintVersion}};
}

// For commands that open a store, which logs warnings with paths. glog's own output does not escape them.
int RunWithLog(int (*run)(const Words&), const Words& words) {
  ServerLog::Options options;
  options.format = LogFormat::kTerminal;
  options.waits = true;
  const auto log = ServerLog::Open(options);
  return run(words);
}

std::vector<OwnCommand> MakeCommands() {
  std::vector<OwnCommand> commands;
  for (SubCommand& command : SetupCommands()) {
    const auto run = [name = command.name](const Words& words, const Environment&) { return RunSetup(name, words); };
    commands.push_back({std::move(command), run});
  }
  commands.push_back({PrepareCommand(), [](const Words& words, const Environment&) { return RunPrepare(words); }});
  for (SubCommand& command : ControlCommands()) {
    const auto run = [name = command.name](const Words& words, const Environment& environment) {
      return RunControl(name, words, environment);
    };
    commands.push_back({std::move(command), run});
  }
  commands.push_back({UsageCommand(), RunUsage});
  commands.push_back({FleetCommand(), [](const Words& words, const Environment&) { return RunFleet(words); }});
  commands.push_back({ReportCommand(), RunReport});
  commands.push_back({ArchiveCommand(), RunArchive});
  commands.push_back({WitnessCommand(), RunWitness});
  commands.push_back({MoveSubCommand(), RunMove});
  commands.push_back(
      {KubeadmConfigCommand(), [](const Words& words, const Environment&) { return RunKubeadmConfig(words); }});
  commands.push_back(
      {RestoreCommand(), [](const Words& words, const Environment&) { return RunWithLog(RunRestore, words); }});
  commands.push_back(
      {InspectCommand(), [](const Words& words, const Environment&) { return RunWithLog(RunInspect, words); }});
  commands.push_back({DemoCommand(), [](const Words& words, const Environment&) { return RunDemo(words); }});
  for (OwnCommand& command : CommandsOnTheProgram()) commands.push_back(std::move(command));
  return commands;
}

}  // namespace

std::vector<SubCommand> OwnCommands() {
  std::vector<SubCommand> described;
  for (OwnCommand& command : MakeCommands()) described.push_back(std::move(command.described));
  return described;
}

std::optional<int> RunCommand(std::string_view program, const std::vector<std::string>& arguments,
                              const std::map<std::string, std::string>& environment) {
  const std::string first = arguments.empty() ? "" : arguments[0];
  if (first == "--help-markdown" || first == "--help-man") {
    std::cout << (first == "--help-man" ? ManualPage(OwnCommands(), kRegentVersion) : MarkdownPage());
    return EXIT_SUCCESS;
  }
  if (first == "gateway" || first == "grpc-proxy") {
    std::cerr << "regent has no proxies: connect clients to the members, directly or through a load balancer\n";
    return EXIT_FAILURE;
  }
  if (StartedAsEtcd(program)) return std::nullopt;
  const auto is_help = [](const std::string& word) { return word == "--help" || word == "-help" || word == "-h"; };
  if (arguments.size() == 1 && is_help(first)) return PrintHelp({}, environment);
  if (arguments.size() == 1 && first == "-v")
    return PrintVersion({}, environment);  // beside other flags, etcd ignores it
  const auto name = arguments.begin() + static_cast<std::ptrdiff_t>(FindFirstWord(arguments));
  if (name == arguments.end()) return std::nullopt;
  Words words(name + 1, arguments.end());
  words.insert(words.end(), arguments.begin(), name);  // the flags before the name
  for (const OwnCommand& command : MakeCommands()) {
    if (command.described.name != *name) continue;
    return !words.empty() && is_help(words[0]) ? PrintHelp({*name}, environment) : command.run(words, environment);
  }
  // A stray word among the server's flags gets etcd's error.
  if (std::any_of(arguments.begin(), name, IsOnlyForServer)) return std::nullopt;
  if (name != arguments.begin() && SuggestCommand(*name, OwnCommands()).empty()) return std::nullopt;
  std::cerr << "regent: " << UnknownCommandText(*name);
  return kExitNoAnswer;
}

}  // namespace regent::server
