#include "server/cli/usage.h"

#include <unistd.h>

#include <iostream>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/admin/operator_commands.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/percent_encoding.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/terminal_line.h"
#include "server/cli/control.h"
#include "server/cli/control_client.h"
#include "server/features/undo/undo_messages.h"
#include "server/features/usage/usage_query.h"

namespace regent::server {
namespace {

std::vector<FlagText> UsageFlagTexts() {
  std::vector<FlagText> texts = UsageQueryFlags();
  texts.emplace_back("--json", "  --json           print JSON\n");
  return WithSocketFlags(std::move(texts));
}

Command UsageDefinition() {
  Command command{
      .name = "usage",
      .arguments = "",
      .summary = "Show what fills the store, and what is written most.",
      .details =
          "Sizes are those that the quota counts. History and writes count from the last compaction. The server\n"
          "reads the selected keys at a limited rate, which takes seconds for each million.\n",
      .examples =
          "  regent usage\n"
          "  regent usage --by=namespace --sort=writes\n"
          "  regent usage --prefix=/registry/secrets/ --keys=20\n",
      .flags = {"--json"},
      .words = {}};
  for (const auto& [flag, text] : UsageQueryFlags()) command.flags.push_back(flag);
  return command;
}

// Returns the parameters of the request. Also sets the flags for the socket in `server`.
absl::StatusOr<std::string> UsageParameters(const SplitArguments& split, ControlRequest& server) {
  if (!split.error.empty()) return absl::InvalidArgumentError(split.error);
  if (!split.words.empty()) {
    return absl::InvalidArgumentError("unexpected argument " + QuoteKey(split.words[0]) +
                                      ": use --namespace or --prefix");
  }
  REGENT_RETURN_IF_ERROR(ParseUsageQuery(split.flags).status());
  std::string parameters;
  for (const auto& [name, value] : split.flags) {
    if (const std::string error = SetRequestFlag(name, value, server); !error.empty())
      return absl::InvalidArgumentError(error);
    if (name == "data-dir" || name == "control-socket") continue;
    parameters += name == "json" ? "&format=json" : "&" + name + "=" + PercentEncode(value);
  }
  return parameters;
}

absl::StatusOr<std::string> PollUsage(const std::string& socket, const std::string& parameters,
                                      MonotonicTime deadline) {
  const std::string job = std::to_string(getpid()) + "-" + std::to_string(SteadyNow().time_since_epoch().count());
  const ControlRequest request{.method = "GET", .target = std::string(kUsagePath) + "?job=" + job + parameters};
  const TerminalLine line;
  const auto note = [](const ControlResponse& of) { return of.body.substr(0, of.body.find('\n')); };
  const auto is_final = [&](const ControlResponse& one) {
    if (one.status == kHttpInProgress) line.Show(note(one));
    return one.status != kHttpInProgress || SteadyNow() >= deadline;
  };
  REGENT_ASSIGN_OR_RETURN(const ControlResponse response, PollControlSocket(socket, request, is_final));
  if (response.status == kHttpOk) return response.body;
  if (response.status == kHttpNotFound)
    return absl::UnimplementedError("the server cannot count its usage: upgrade all nodes");
  if (response.status != kHttpInProgress) return absl::UnavailableError(note(response));
  return absl::DeadlineExceededError("the scan of the store takes too long: run regent usage --keys=0");
}

}  // namespace

std::vector<FlagText> UsageQueryFlags() {
  return {
      {"--by=", "  --by=resource    group by Kubernetes resource, by namespace, or by prefix (up to the next slash)\n"},
      {"--prefix=", "  --prefix=P       count only the keys that begin with P; the default becomes --by=prefix\n"},
      {"--namespace=", "  --namespace=N    count only the objects of this Kubernetes namespace\n"},
      {"--sort=", "  --sort=bytes     order the groups by bytes, keys or writes\n"},
      {"--groups=", "  --groups=20      how many groups to list, up to 1000\n"},
      {"--keys=", "  --keys=5         how many of the largest and of the most written keys to list, from 0 to 100\n"}};
}

SubCommand UsageCommand() { return DescribeCommand(UsageDefinition(), UsageFlagTexts()); }

int RunUsage(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment) {
  const SplitArguments split = Split(UsageDefinition(), words);
  if (split.help) {
    std::cout << UsageCommand().text;
    return kExitDone;
  }
  ControlRequest server;
  const absl::StatusOr<std::string> parameters = UsageParameters(split, server);
  if (!parameters.ok()) {
    std::cerr << UsageErrorText("usage", std::string(parameters.status().message()));
    return kExitNoAnswer;
  }
  const absl::StatusOr<std::string> usage =
      PollUsage(FindControlSocket(server, environment), *parameters, MonotonicTime::max());
  if (!usage.ok()) {
    std::cerr << "regent usage: " << usage.status().message() << "\n";
    return kExitNoAnswer;
  }
  std::cout << *usage;
  return kExitDone;
}

absl::StatusOr<std::string> FetchAnonymousUsage(const std::string& socket, std::chrono::seconds timeout) {
  return PollUsage(socket, "&format=json&keys=0&groups=" + std::to_string(UsageQuery::kGroupsMax),
                   SteadyNow() + timeout);
}

}  // namespace regent::server
