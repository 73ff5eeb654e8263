#include "server/cli/inspect/inspect_arguments.h"

#include <algorithm>
#include <string_view>

#include "server/base/config/suggestion.h"
#include "server/cli/usage.h"

namespace regent::server {
namespace {

ParsedInspect Refuse(std::string error) { return {.error = std::move(error)}; }

// Removes one or two leading dashes. Returns "" if the word is not a flag.
std::string_view FlagName(std::string_view word) {
  if (word.size() < 2 || word[0] != '-') return "";
  return word.substr(word[1] == '-' ? 2 : 1);
}

bool IsQueryFlag(std::string_view name) {
  const std::string flag = "--" + std::string(name) + "=";
  return std::ranges::any_of(UsageQueryFlags(), [&flag](const FlagText& known) { return known.first == flag; });
}

}  // namespace

ParsedInspect ParseInspect(const std::vector<std::string>& words) {
  InspectArguments arguments;
  std::vector<std::string> places;
  UsageFields fields;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view flag = FlagName(words[i]);
    const std::string_view name = flag.substr(0, flag.find('='));
    const bool joined = name.size() < flag.size();
    if (flag.empty()) {
      places.push_back(words[i]);
    } else if (flag == "help" || flag == "h") {
      return {.help = true};
    } else if (flag == "summary") {
      arguments.summary = true;
    } else if (flag == "json") {
      arguments.json = true;
    } else if (IsQueryFlag(name)) {
      if (!joined && i + 1 == words.size()) return Refuse("--" + std::string(name) + " needs a value");
      fields.emplace_back(name, joined ? std::string(flag.substr(name.size() + 1)) : words[++i]);
    } else if (name == "wal-dir") {
      if (!joined && i + 1 == words.size()) return Refuse("--wal-dir needs a directory");
      arguments.wal_dir = joined ? std::string(flag.substr(name.size() + 1)) : words[++i];
    } else {
      return Refuse("unknown flag " + words[i] + SuggestFlag(name, InspectHelp()));
    }
  }
  if (places.empty() || (places[0] != "log" && places[0] != "store" && places[0] != "usage")) {
    return Refuse(places.empty()
                      ? "the first argument must be usage, log or store"
                      : "cannot inspect \"" + places[0] + "\": the first argument must be usage, log or store");
  }
  if (places.size() == 1 || places[1].empty()) return Refuse("the data directory is missing");
  if (places.size() > 2) return Refuse("unexpected argument \"" + places[2] + "\"");
  arguments.subject = places[0] == "log" ? InspectArguments::Subject::kLog : InspectArguments::Subject::kStore;
  if (places[0] == "usage") {
    if (arguments.summary) return Refuse("--summary is only for log and store");
    absl::StatusOr<UsageQuery> query = ParseUsageQuery(fields);
    if (!query.ok()) return Refuse(std::string(query.status().message()));
    arguments.subject = InspectArguments::Subject::kUsage;
    arguments.query = *std::move(query);
  } else if (!fields.empty()) {
    return Refuse("--" + fields[0].first + " is only for regent inspect usage");
  }
  arguments.data_dir = places[1];
  return {.arguments = std::move(arguments)};
}

std::string InspectHelp() {
  std::string query_flags;
  for (const auto& [flag, text] : UsageQueryFlags()) query_flags += text;
  return "Usage:\n"
         "\n"
         "  regent inspect log DIR [--wal-dir DIR] [--summary [--json]]\n"
         "    Print the log entries, one JSON object per line.\n"
         "\n"
         "  regent inspect store DIR [--wal-dir DIR] [--summary [--json]]\n"
         "    Print the rows of the store, one JSON object per line.\n"
         "\n"
         "  regent inspect usage DIR [--wal-dir DIR] [--json] [FLAG...]\n"
         "    Show what fills the store, as regent usage does.\n"
         "\n"
         "DIR is the data directory of a stopped node, or a copy of one. The command does not change it.\n"
         "\n"
         "  --wal-dir DIR   directory of the log, if the node was started with --wal-dir\n"
         "  --summary       print a summary as a table instead of the entries or rows\n"
         "  --json          print the summary or the usage as a JSON object\n"
         "  --help          print this help\n"
         "\n"
         "Only for usage:\n\n" +
         query_flags +
         "\n"
         "Damage is reported on the standard error, with file and offset. A torn tail, left over from a write that a\n"
         "crash interrupted, is reported there as well, but is harmless.\n"
         "\n"
         "Exit code: 0 success, 1 damage or an unreadable directory, 2 wrong usage.\n"
         "\n"
         "Examples:\n"
         "  regent inspect log /var/lib/regent --summary\n"
         "  regent inspect usage /var/lib/regent --by=namespace\n";
}

SubCommand InspectCommand() {
  SubCommand command{.name = "inspect",
                     .help = "Print the data directory of a stopped node.",
                     .words = {"log", "store", "usage"},
                     .flags = {"--wal-dir", "--summary", "--json", "--help"},
                     .text = InspectHelp()};
  for (const auto& [flag, text] : UsageQueryFlags()) command.flags.push_back(flag.substr(0, flag.find('=')));
  return command;
}

}  // namespace regent::server
