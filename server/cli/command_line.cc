#include "server/cli/command_line.h"

#include <algorithm>

#include "server/base/config/suggestion.h"

namespace regent::server {
namespace {

bool Has(const Command& command, std::string_view flag) {
  if (flag == "--data-dir=" || flag == "--control-socket=") return command.asks_server;
  return std::find(command.flags.begin(), command.flags.end(), flag) != command.flags.end();
}

std::string FlagsText(const Command& command) {
  std::string text = command.asks_server ? "--help --data-dir --control-socket" : "--help";
  for (const std::string_view flag : command.flags) text.append(" ").append(flag);
  return text;
}

}  // namespace

SplitArguments Split(const Command& command, const std::vector<std::string>& arguments) {
  SplitArguments parsed;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    if (argument.size() < 2 || argument[0] != '-') {
      parsed.words.push_back(argument);
      continue;
    }
    const std::string flag = argument.substr(argument[1] == '-' ? 2 : 1);
    const size_t equals = std::min(flag.find('='), flag.size());
    const std::string name = flag.substr(0, equals);
    const auto knows = [&command](const std::string& searched) { return Has(command, "--" + searched); };
    if (name == "help" || name == "h") return {.help = true};
    if (!knows(name) && !knows(name + "="))
      return {.error = "unknown flag " + argument + SuggestFlag(name, FlagsText(command))};
    if (knows(name) && equals != flag.size()) return {.error = "--" + name + " takes no value"};
    if (knows(name + "=") && equals == flag.size() && i + 1 == arguments.size()) {
      return {.error = "--" + name + " needs a value"};
    }
    std::string value = equals < flag.size() ? flag.substr(equals + 1) : knows(name) ? "" : arguments[++i];
    parsed.flags.emplace_back(name, std::move(value));
  }
  return parsed;
}

std::string HelpText(const Command& command, std::span<const FlagText> texts) {
  std::string help = "Usage: regent " + std::string(command.name) + " " + std::string(command.arguments);
  if (command.arguments.empty()) help.pop_back();
  std::string lines;
  for (const auto& [flag, text] : texts) {
    if (!Has(command, flag)) continue;
    lines += text;
    if (flag == "--data-dir=" || flag == "--control-socket=") continue;
    // The example value stands in the text: "  --timeout=60s    how long to wait".
    const size_t end = text.find_first_of(" \n", 2);
    help += " [" + std::string(text.substr(2, end - 2)) + "]";
  }
  help +=
      "\n\n" + std::string(command.summary) + "\n" + std::string(command.details) + (lines.empty() ? "" : "\n") + lines;
  const bool names_nodes = command.arguments.find("NODE") != std::string_view::npos;
  if (command.asks_server) {
    help += std::string("\n") + (names_nodes ? "NODE is a node's name or its ID. " : "") +
            "Run the command on a machine of the cluster, as the user of the server or as root.\n";
  } else if (command.needs_root) {
    help += "\nRun the command as root.\n";
  }
  return help + "\nExamples:\n" + std::string(command.examples);
}

SubCommand DescribeCommand(const Command& command, std::span<const FlagText> texts) {
  SubCommand described{.name = command.name,
                       .help = command.summary,
                       .words = command.words,
                       .flags = {},
                       .text = HelpText(command, texts)};
  for (const auto& [flag, text] : texts) {
    if (Has(command, flag)) described.flags.push_back(flag.substr(0, flag.find('=')));
  }
  return described;
}

}  // namespace regent::server
