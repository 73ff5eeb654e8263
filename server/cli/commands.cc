#include "server/cli/commands.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <iostream>

#include "server/admin/describe.h"
#include "server/base/config/flags.h"
#include "server/base/config/version.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/server_log.h"
#include "server/cli/archive.h"
#include "server/cli/control.h"
#include "server/cli/control_arguments.h"
#include "server/cli/demo.h"
#include "server/cli/inspect.h"
#include "server/cli/inspect_arguments.h"
#include "server/cli/kubeadm_config.h"
#include "server/cli/move.h"
#include "server/cli/report.h"
#include "server/cli/setup.h"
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

bool IsCommandName(const Words& arguments) { return !arguments.empty() && !arguments[0].starts_with("-"); }

std::string ListCommands() {
  std::vector<std::string> names;
  for (const SubCommand& command : OwnCommands()) names.emplace_back(command.name);
  return "The commands are " + ListText(names, "and") + ". regent help COMMAND explains one.\n";
}

int PrintHelp(const Words& words, const Environment&) {
  const std::vector<SubCommand> commands = OwnCommands();
  if (words.empty()) {
    std::cout << BriefHelp(commands);
    return EXIT_SUCCESS;
  }
  const auto found = std::find_if(commands.begin(), commands.end(),
                                  [&words](const SubCommand& command) { return command.name == words[0]; });
  if (found != commands.end()) {
    const auto part = std::ranges::find(found->parts, words[0] + " " + words.back(), &SubCommand::name);
    std::cout << (part == found->parts.end() ? found->text : part->text);
    return EXIT_SUCCESS;
  }
  std::cerr << "regent help: there is no command \"" << Printable(words[0]) << "\". " << ListCommands();
  return UsageError::kUsage;
}

int PrintVersion(const Words&, const Environment&) {
  std::cout << VersionText("regent");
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
  return {{.described = {.name = "completion",
                         .help = "Print a completion script for the shell.",
                         .words = {"bash", "zsh", "fish"},
                         .flags = {"--help"},
                         .text = "Usage: regent completion bash|zsh|fish\n\nPrint a completion script for the shell. "
                                 "The first line of the script says where to save it.\n"},
           .run = PrintCompletion},
          {.described = {.name = "help",
                         .help = "Print this help, or that of a command.",
                         .words = {},
                         .flags = {"--help"},
                         .text = "Usage: regent help [COMMAND]\n\nPrint the help of the command. Without COMMAND, list "
                                 "the commands and the flags of the server.\n"},
           .run = PrintHelp},
          {.described = {.name = "version",
                         .help = "Print the version.",
                         .words = {},
                         .flags = {"--help"},
                         .text = "Usage: regent version\n\nPrint the version of Regent and that of the compatible "
                                 "etcd.\n"},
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
  for (SubCommand& command : ControlCommands()) {
    const auto run = [name = command.name](const Words& words, const Environment& environment) {
      return RunControl(name, words, environment);
    };
    commands.push_back({std::move(command), run});
  }
  commands.push_back({UsageCommand(), RunUsage});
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
  if (StartedAsEtcd(program) || !IsCommandName(arguments)) return std::nullopt;
  const Words words(arguments.begin() + 1, arguments.end());
  const bool asks_for_help = !words.empty() && (words[0] == "--help" || words[0] == "-h");
  for (const OwnCommand& command : MakeCommands()) {
    if (command.described.name == first) {
      return asks_for_help ? PrintHelp({first}, environment) : command.run(words, environment);
    }
  }
  return std::nullopt;
}

std::string UnknownCommandHint(std::string_view program, const std::vector<std::string>& arguments) {
  if (StartedAsEtcd(program) || !IsCommandName(arguments)) return "";
  return "regent: there is no command \"" + Printable(arguments[0]) + "\". " + ListCommands();
}

}  // namespace regent::server
