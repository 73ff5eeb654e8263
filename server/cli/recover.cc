#include "server/cli/recover.h"

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <iostream>
#include <optional>

#include "absl/strings/str_split.h"
#include "server/cli/control.h"
#include "server/cli/control_client.h"
#include "server/control/operator_commands.h"
#include "server/restore/source_import.h"
#include "server/runtime/clock.h"
#include "server/runtime/printable.h"
#include "server/runtime/system_error.h"
#include "server/start/stranded_recovery.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kServingPatience{60};

int AwaitServing(const std::string& socket) {
  const ControlRequest request{
      .method = "GET", .target = "/status?wait=synced&timeout=60s", .timeout = kServingPatience, .awaits_server = true};
  const absl::StatusOr<ControlResponse> response =
      PollControlSocket(socket, request, [](const ControlResponse&) { return true; }, {kServingPatience});
  if (response.ok() && response->exit_code == kExitDone) return kExitDone;
  std::cerr << "regent recover: the server does not serve yet; its log says why\n";
  return kExitNot;
}

bool HasStarted(const std::string& socket) {
  const absl::StatusOr<ControlResponse> response = SendToControlSocket(socket, {.method = "GET", .target = "/status"});
  return response.ok() && response->status != kHttpTryAgain;
}

// Says why if it returns false.
bool AwaitStart(const std::string& socket, const std::string& declined) {
  constexpr int kPauseMilliseconds = 200;
  for (const MonotonicTime end = SteadyNow() + kServingPatience; SteadyNow() < end;
       poll(nullptr, 0, kPauseMilliseconds)) {
    const absl::StatusOr<ControlResponse> response =
        SendToControlSocket(socket, {.method = "GET", .target = "/status"});
    if (!response.ok()) continue;
    if (response->status != kHttpTryAgain) return true;
    const size_t at = response->body.find(declined);
    if (at == std::string::npos) continue;
    std::cerr << response->body.substr(at);
    return false;
  }
  std::cerr << "regent recover: the server has not started yet. If it is stopped, start it: systemctl start regent\n";
  return false;
}

// The server must be able to read a request that root has written.
void GiveRequestToOwner(const std::string& member_folder) {
  struct stat owner {};
  if (geteuid() != 0 || stat(member_folder.c_str(), &owner) != 0) return;
  if (lchown(layout::In(member_folder, layout::kRecovery).c_str(), owner.st_uid, owner.st_gid) != 0)
    std::cerr << "regent recover: cannot give the request to the server's user: " << SystemError(errno) << "\n";
}

}  // namespace

int RunRecover(const std::string& socket, const storage::DataFolderOptions& directory, const ControlRequest& request) {
  const bool is_confirmed = request.target.find("?yes") != std::string::npos;
  const auto now = static_cast<int64_t>(UnixSeconds());
  storage::PosixFiles writable;
  storage::ReadOnlyPosixFiles read_only;
  const std::optional<StrandedRecovery> stranded =
      HasStarted(socket)
          ? std::nullopt
          : RecoverStranded(is_confirmed ? writable : read_only, directory, ReadRocksRows, is_confirmed, now);
  if (!stranded.has_value()) {
    const int exit_code = SendAndPrint("recover", socket, request);
    return exit_code == kExitDone ? AwaitServing(socket) : exit_code;
  }
  if (stranded->is_requested) GiveRequestToOwner(layout::MemberFolder(directory.data_dir));
  for (const absl::string_view line : absl::StrSplit(stranded->text, '\n'))
    std::cout << Printable(std::string(line)) << std::endl;
  return stranded->is_requested && AwaitStart(socket, DeclinedText(now)) ? AwaitServing(socket) : kExitNot;
}

}  // namespace regent::server
