#include "server/cli/archive/archive.h"

#include <iostream>

#include "server/admin/operator_commands.h"
#include "server/cli/archive/archive_reading.h"
#include "server/cli/archive/archive_start.h"
#include "server/cli/archive/archive_undo.h"
#include "server/cli/control.h"

namespace regent::server {
namespace {

constexpr char kArchiveHelp[] = R"(Usage: regent archive COMMAND [ARGUMENT...]

Back up the cluster continuously, and encrypted, to S3-compatible storage or a directory.

On a machine of the cluster:
  start FILE --to=PLACE   start the archive, and write its place, credentials and key to the site file FILE
  status                  show how current the archive is, and its warnings
  undo --namespace=NAME   bring back a deleted namespace, or keys with --prefix
  stop                    archive the last changes, and stop

On any machine:
  list FILE               show the times and revisions that can be restored
  verify FILE             read the whole archive, and check it
  prepare --to=PLACE      only print a new site file, for example for a Secret

regent archive COMMAND --help explains a command. regent set changes the settings of the archive, and
regent init --restore FILE rebuilds a lost cluster from it.

Examples:
  regent archive start site.archive --to=s3://backups/site1 --credentials=credentials
  regent archive status
)";

Command ArchiveStatusCommand() {
  return {
      .name = "archive status",
      .summary = "Show up to which moment the archive can be restored, and its warnings.",
      .details =
          "Exit code: 0 if the archive can be restored, has no warning, and the cluster has a quorum. Otherwise 1,\n"
          "also if the cluster has no archive; 3 if no server answers.\n",
      .examples = "  regent archive status\n  regent archive status --json\n",
      .flags = {"--json"}};
}

}  // namespace

SubCommand ArchiveCommand() {
  return {.name = "archive",
          .help = "Back up continuously to object storage, or undo deletions.",
          .words = {},
          .flags = {},
          .text = kArchiveHelp,
          .parts = {DescribeArchiveChange("start"), DescribeArchiveChange("prepare"),
                    DescribeStatusPart(ArchiveStatusCommand()), DescribeArchiveUndo(), DescribeArchiveChange("stop"),
                    DescribeArchiveList(), DescribeArchiveVerify()}};
}

int RunArchive(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment) {
  const std::string name = words.empty() ? "" : words[0];
  const std::vector<std::string> rest(words.begin() + (words.empty() ? 0 : 1), words.end());
  if (name == "list") return RunArchiveList(rest);
  if (name == "verify") return RunArchiveVerify(rest);
  if (name == "status") return RunStatusPart(ArchiveStatusCommand(), rest, environment);
  if (name == "undo") return RunArchiveUndo(rest, environment);
  if (name == "start" || name == "prepare" || name == "stop") return RunArchiveChange(name, rest, environment);
  std::cerr << UsageErrorText("archive", "expected start, prepare, status, undo, stop, list or verify" +
                                             (name.empty() ? "" : ", not \"" + name + "\""));
  return kExitNoAnswer;
}

}  // namespace regent::server
