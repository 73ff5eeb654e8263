#include "server/cli/archive.h"

#include <iostream>

#include "server/admin/operator_commands.h"
#include "server/cli/archive_reading.h"
#include "server/cli/archive_start.h"
#include "server/cli/archive_undo.h"

namespace regent::server {
namespace {

constexpr char kArchiveHelp[] = R"(Usage: regent archive COMMAND [ARGUMENT...]

Back up the cluster continuously, and encrypted, to S3-compatible storage or a directory.

On a machine of the cluster:
  start FILE --to=PLACE   start the archive, and write its place, credentials and key to the site file FILE
  undo --namespace=NAME   bring back a deleted namespace, or keys with --prefix
  stop                    archive the last changes, and stop

On any machine:
  list FILE               show the times and revisions that can be restored
  verify FILE             read the whole archive, and check it
  prepare --to=PLACE      only print a new site file, for example for a Secret

regent archive COMMAND --help explains a command. regent status shows the state of the archive, and
regent set changes its settings. regent init --restore FILE rebuilds a lost cluster from it.
)";

}  // namespace

SubCommand ArchiveCommand() {
  return {.name = "archive",
          .help = "Back up continuously to object storage, or undo deletions.",
          .words = {},
          .flags = {},
          .text = kArchiveHelp,
          .parts = {DescribeArchiveChange("start"), DescribeArchiveChange("prepare"), DescribeArchiveUndo(),
                    DescribeArchiveChange("stop"), DescribeArchiveList(), DescribeArchiveVerify()}};
}

int RunArchive(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment) {
  const std::string name = words.empty() ? "" : words[0];
  const std::vector<std::string> rest(words.begin() + (words.empty() ? 0 : 1), words.end());
  if (name == "list") return RunArchiveList(rest);
  if (name == "verify") return RunArchiveVerify(rest);
  if (name == "undo") return RunArchiveUndo(rest, environment);
  if (name == "start" || name == "prepare" || name == "stop") return RunArchiveChange(name, rest, environment);
  std::cerr << UsageErrorText("archive", "expected start, prepare, undo, stop, list or verify" +
                                             (name.empty() ? "" : ", not \"" + name + "\""));
  return kExitNoAnswer;
}

}  // namespace regent::server
