#include "server/cli/control_client.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <format>
#include <string_view>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/admin/operator_commands.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/percent_encoding.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/system_error.h"
#include "storage/disk/layout.h"

namespace regent::server {
namespace {

// The server may take this much longer than the request's timeout: a write that it waits for has its own.
constexpr std::chrono::seconds kGrace{20};

absl::Status NoAnswer(const std::string& socket, std::string_view why, std::string_view advice) {
  return absl::UnavailableError("no server answers on " + Printable(socket) + ": " + std::string(why) + ".\n" +
                                std::string(advice));
}

// Whether the socket's place is the data directory of a member that has ended because its cluster removed it.
bool BelongsToRemovedNode(const SocketAddress& address) {
  const std::string member = layout::MemberFolder(std::filesystem::path(address.host).parent_path());
  return address.is_unix && access(layout::In(member, layout::kRemoval).c_str(), F_OK) == 0;
}

absl::StatusOr<OwnedFd> Connect(const SocketAddress& address, std::chrono::nanoseconds patience) {
  const std::string socket = ToText(address);
  absl::StatusOr<OwnedFd> fd = BeginConnect(address);
  if (!fd.ok()) {
    const std::string_view message(fd.status().message().data(), fd.status().message().size());
    const std::string_view why = message.substr(message.rfind(": ") + 2);  // the rest repeats the path
    if (why == SystemError(EACCES)) {
      const absl::Status denied = NoAnswer(socket, why, "Run the command as the user of the server, or as root.");
      return absl::PermissionDeniedError(denied.message());
    }
    if (BelongsToRemovedNode(address))
      return NoAnswer(socket, why, "This node was removed from the cluster. To add it again, run regent join.");
    return NoAnswer(socket, why,
                    "Start the server on this machine. If it runs, name its data directory with --data-dir. If it "
                    "keeps exiting, its log says why: journalctl --unit=regent");
  }
  fcntl(fd->get(), F_SETFL, fcntl(fd->get(), F_GETFL) & ~O_NONBLOCK);
  const timeval limit{.tv_sec = std::chrono::duration_cast<std::chrono::seconds>(patience).count(), .tv_usec = 0};
  setsockopt(fd->get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  setsockopt(fd->get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  return fd;
}

// The value of a header in the head of a response; empty if it is absent.
std::string HeaderIn(std::string_view head, std::string_view name) {
  const std::string start = std::format("\r\n{}: ", name);
  const size_t at = head.find(start);
  if (at == std::string_view::npos) return "";
  head.remove_prefix(at + start.size());
  return std::string(head.substr(0, head.find('\r')));
}

int NumberIn(std::string_view text, int otherwise) {
  std::from_chars(text.begin(), text.end(), otherwise);
  return otherwise;
}

}  // namespace

absl::StatusOr<ControlResponse> SendToControlSocket(const std::string& socket, const ControlRequest& request) {
  return SendToServer({.is_unix = true, .host = socket}, request, request.timeout + kGrace);
}

bool MayHaveServer(const std::string& socket) {
  return !absl::IsUnavailable(Connect({.is_unix = true, .host = socket}, kGrace).status());
}

absl::StatusOr<ControlResponse> PollControlSocket(const std::string& socket, const ControlRequest& request,
                                                  absl::FunctionRef<bool(const ControlResponse&)> is_final,
                                                  const Polling& polling) {
  constexpr std::chrono::seconds kRestartTime{20};
  constexpr int kPauseMilliseconds = 100;
  MonotonicTime until = SteadyNow() + polling.outage_max;
  bool is_patient = true;
  for (bool is_first = true;; is_first = false) {
    absl::StatusOr<ControlResponse> response = SendToControlSocket(socket, request);
    const bool is_outage = response.ok() ? response->status == kHttpTryAgain : absl::IsUnavailable(response.status());
    if (!is_outage && (!response.ok() || is_final(*response))) return response;
    const bool begins_wait = is_first && response.ok() && polling.outage_max.count() == 0;
    if (!is_outage || begins_wait) until = std::max(until, SteadyNow() + kRestartTime);
    if (is_outage && (!is_patient || SteadyNow() >= until)) return response;
    if (polling.pause == nullptr) poll(nullptr, 0, kPauseMilliseconds);
    is_patient = polling.pause == nullptr || polling.pause();
  }
}

absl::StatusOr<ControlResponse> SendToServer(const SocketAddress& address, const ControlRequest& request,
                                             std::chrono::nanoseconds patience, const std::string& headers) {
  REGENT_ASSIGN_OR_RETURN(const OwnedFd fd, Connect(address, patience));
  const std::string text =
      request.method + " " + request.target +
      " HTTP/1.1\r\nHost: regent\r\nConnection: close\r\nContent-Length: " + std::to_string(request.body.size()) +
      "\r\n" + headers + "\r\n" + request.body;
  std::string received;
  // With a timeout, these calls are interrupted when the command is suspended and continued.
  ssize_t size = 0;
  for (std::string_view rest = text; !rest.empty(); rest.remove_prefix(static_cast<size_t>(size))) {
    size = TEMP_FAILURE_RETRY(send(fd.get(), rest.data(), rest.size(), MSG_NOSIGNAL));
    if (size < 0) break;
  }
  std::array<char, 16 * 1024> buffer;
  while (size >= 0 && (size = TEMP_FAILURE_RETRY(recv(fd.get(), buffer.data(), buffer.size(), 0))) > 0) {
    received.append(buffer.data(), static_cast<size_t>(size));
  }
  const size_t end = received.find("\r\n\r\n");
  const std::string_view head = std::string_view(received).substr(0, end);
  const bool is_whole =
      end != std::string::npos &&
      std::cmp_greater_equal(received.size() - end - 4, NumberIn(HeaderIn(head, "Content-Length"), 0));
  if (size < 0 || !is_whole) {
    const std::string why = size < 0 ? SystemError(errno) : "it has closed the connection";
    return NoAnswer(ToText(address), why, "The server may have stopped or may be overloaded: look into its log.");
  }
  return ControlResponse{.status = NumberIn(head.substr(head.find(' ') + 1), 0),
                         // An older server does not know the path and answers 404 without this header.
                         .exit_code = NumberIn(HeaderIn(head, "Regent-Exit"), 3),
                         .body = received.substr(end + 4),
                         .content_type = HeaderIn(head, "Content-Type"),
                         .missing = PercentDecode(HeaderIn(head, "Regent-Missing")).text};
}

}  // namespace regent::server
