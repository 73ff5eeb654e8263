#include "server/cli/setup/prepare.h"

#include <unistd.h>

#include <iostream>

#include "api/contract/status_macros.h"
#include "server/admin/operator_commands.h"
#include "server/admin/setting_values.h"
#include "server/cli/command_line.h"
#include "server/cli/output.h"
#include "server/healing/controller/join_secret.h"
#include "server/startup/start/cluster_file.h"

namespace regent::server {
namespace {

Command PrepareDefinition() {
  return {
      .name = "prepare",
      .arguments = "NAME [SETTING=VALUE...]",
      .summary = "Print the file from which a new cluster starts.",
      .details =
          "The command runs on any machine, and needs no network. Copy the file to each machine of the site, and run\n"
          "regent join @FILE there, in any order. The cluster is created when all listed machines run. The settings\n"
          "are those of regent set. Each call draws a new secret, with which any machine can join.\n",
      .examples =
          "  regent prepare shop-17 --nodes 10.0.0.1,10.0.0.2,10.0.0.3 >shop-17.cluster\n"
          "  regent prepare shop-18 --nodes n1,n2,n3,n4,n5 voters=5 >shop-18.cluster\n",
      .flags = {"--nodes="},
      .asks_server = false,
      .needs_root = false};
}

absl::StatusOr<ClusterFile> ReadPrepareArguments(const SplitArguments& parsed) {
  if (!parsed.error.empty()) return absl::InvalidArgumentError(parsed.error);
  if (parsed.words.empty()) return absl::InvalidArgumentError("give the cluster's name, such as shop-17");
  if (parsed.flags.empty())
    return absl::InvalidArgumentError("give the addresses of the machines, as in --nodes 10.0.0.1,10.0.0.2,10.0.0.3");
  ClusterFile file;
  REGENT_RETURN_IF_ERROR(SetInClusterFile("name", parsed.words[0], file));
  std::string nodes;
  for (const auto& [flag, value] : parsed.flags) nodes += value + ",";
  REGENT_RETURN_IF_ERROR(SetInClusterFile("nodes", nodes, file));
  for (auto word = parsed.words.begin() + 1; word != parsed.words.end(); ++word) {
    const size_t equals = word->find('=');
    if (equals == std::string::npos) {
      return absl::InvalidArgumentError("expected SETTING=VALUE instead of \"" + *word +
                                        "\"; separate the nodes by commas without spaces");
    }
    REGENT_RETURN_IF_ERROR(SetInClusterFile(word->substr(0, equals), word->substr(equals + 1), file));
  }
  REGENT_RETURN_IF_ERROR(RefuseAmbiguousUnits(file.settings));
  return file;
}

}  // namespace

SubCommand PrepareCommand() {
  const std::vector<FlagText> flags = {
      {"--nodes=", "  --nodes=LIST   the IP addresses or host names at which the machines reach each other\n"}};
  return DescribeCommand(PrepareDefinition(), flags);
}

int RunPrepare(const std::vector<std::string>& words) {
  const SplitArguments parsed = Split(PrepareDefinition(), words);
  if (parsed.help) {
    std::cout << PrepareCommand().text;
    return kExitDone;
  }
  absl::StatusOr<ClusterFile> file = ReadPrepareArguments(parsed);
  if (!file.ok()) {
    std::cerr << UsageErrorText("prepare", std::string(file.status().message()));
    return kExitNoAnswer;
  }
  file->secret = DrawJoinSecret();
  KeepOutputPrivate();
  Output output(STDOUT_FILENO);
  absl::Status printed = output.Write(FormatClusterFile(*file));
  if (printed.ok()) printed = output.Flush();
  if (printed.ok()) return kExitDone;
  std::cerr << "regent prepare: " << printed.message() << "\n";
  return kExitNot;
}

}  // namespace regent::server
