#include "server/cli/inspect/inspect.h"

#include <signal.h>
#include <unistd.h>

#include <iostream>

#include "api/contract/status_macros.h"
#include "server/base/config/help.h"
#include "server/base/runtime/printable.h"
#include "server/cli/inspect/findings.h"
#include "server/cli/inspect/inspect_arguments.h"
#include "server/cli/inspect/inspect_log.h"
#include "server/cli/inspect/inspect_store.h"
#include "server/cli/output.h"
#include "server/startup/start/member_file.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

constexpr int kSuccess = 0;
constexpr int kFailure = 1;
constexpr int kUsage = 2;

absl::Status Inspect(const InspectArguments& arguments, Findings& findings) {
  storage::ReadOnlyPosixFiles files;
  Settings settings;
  settings.data_dir = arguments.data_dir;
  const absl::StatusOr<std::optional<MemberFile>> file = ReadMemberFile(files, settings);
  if (file.ok() && file->has_value() && (*file)->role == MemberFile::Role::kSpare) {
    return absl::FailedPreconditionError(arguments.data_dir +
                                         " belongs to a spare, which has no data: inspect a voter or a standby");
  }
  std::vector<std::string> damage;
  const bool is_aside = files.Exists(layout::In(arguments.data_dir, layout::kIdentity)).value_or(false) &&
                        !files.Exists(layout::MemberFolder(arguments.data_dir)).value_or(true);
  const storage::DataFolderOptions places{
      .data_dir = arguments.data_dir, .wal_dir = arguments.wal_dir, .is_aside = is_aside};
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::DataFolder> folder,
                          storage::DataFolder::OpenToLook(files, places, &damage));
  for (const std::string& what : damage) findings.Damage(what);
  if (arguments.subject != InspectArguments::Subject::kUsage && !arguments.summary) KeepOutputPrivate();  // has values
  Output output(STDOUT_FILENO);
  const bool log = arguments.subject == InspectArguments::Subject::kLog;
  REGENT_RETURN_IF_ERROR(log ? InspectLog(arguments, files, *folder, findings, output)
                             : InspectStore(arguments, files, *folder, findings, output));
  return output.Flush();
}

}  // namespace

int RunInspect(const std::vector<std::string>& words) {
  const ParsedInspect parsed = ParseInspect(words);
  if (parsed.help) {
    std::cout << InspectHelp();
    return kSuccess;
  }
  if (!parsed.arguments) {
    std::cerr << UsageErrorText("inspect", parsed.error);
    return kUsage;
  }
  signal(SIGPIPE, SIG_IGN);
  Findings findings;
  const absl::Status status = Inspect(*parsed.arguments, findings);
  if (!status.ok() && !absl::IsCancelled(status)) {
    std::cerr << "regent inspect: " << Printable(std::string(status.message())) << "\n";
    return kFailure;
  }
  return findings.damage().empty() ? kSuccess : kFailure;
}

}  // namespace regent::server
