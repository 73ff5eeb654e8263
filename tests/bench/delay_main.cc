// Gives one server the network and the disk of a site, until the server ends. The relays in Python cannot keep delays
// below a millisecond, and would take much of the CPU that is being measured.
//
//   bench_delay --socket FD --target-port PORT --link-us 500 --syncs FD --sync-us 5000
//
// --socket is a listening socket. Its connections lead to --target-port on the loopback interface, and their data takes
// --link-us in each direction. --syncs is the descriptor of slow_syncs.py. Each sync that it reports starts --sync-us later.
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "tests/bench/flags.h"

namespace regent::bench {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::microseconds;

// Calls `take` whenever `fd` is readable, and passes each result to `deliver` after `delay`. nullopt ends the input.
template <typename Item>
void Delay(int fd, microseconds delay, const auto& take, const auto& deliver) {
  std::deque<std::pair<Clock::time_point, Item>> waiting;
  for (pollfd input{.fd = fd, .events = POLLIN}; input.fd >= 0 || !waiting.empty();) {
    const int64_t left = waiting.empty() ? 0 : std::max<int64_t>(0, (waiting.front().first - Clock::now()).count());
    const timespec timeout{.tv_sec = left / std::nano::den, .tv_nsec = left % std::nano::den};
    if (ppoll(&input, 1, waiting.empty() ? nullptr : &timeout, nullptr) > 0) {
      std::optional<Item> item = (input.revents & POLLIN) != 0 ? take() : std::nullopt;
      if (item.has_value()) {
        waiting.emplace_back(Clock::now() + delay, *std::move(item));
      } else {
        input.fd = -1;
      }
    }
    for (; !waiting.empty() && waiting.front().first <= Clock::now(); waiting.pop_front())
      deliver(waiting.front().second);
  }
}

void DelayData(int from, int to, microseconds delay) {
  const int on = 1;
  setsockopt(to, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const auto take = [from]() -> std::optional<std::string> {
    std::array<char, 1 << 16> buffer;
    const ssize_t bytes = read(from, buffer.data(), buffer.size());
    return bytes > 0 ? std::optional(std::string(buffer.data(), bytes)) : std::nullopt;
  };
  Delay<std::string>(from, delay, take,
                     [to](const std::string& data) { send(to, data.data(), data.size(), MSG_NOSIGNAL); });
  shutdown(to, SHUT_RDWR);  // ends the other direction, too
}

void Relay(int client, uint16_t port, microseconds delay) {
  const int server = socket(AF_INET, SOCK_STREAM, 0);
  const sockaddr_in address{.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
  if (connect(server, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) {
    const std::jthread back(DelayData, server, client, delay);
    DelayData(client, server, delay);
  }
  close(server);
  close(client);
}

// Both calls fail if a signal has interrupted the sync, which is then reported again.
void DelaySyncs(int syncs, microseconds delay) {
  const auto take = [syncs] {
    seccomp_notif call{};
    ioctl(syncs, SECCOMP_IOCTL_NOTIF_RECV, &call);
    return std::optional<uint64_t>(call.id);
  };
  Delay<uint64_t>(syncs, delay, take, [syncs](uint64_t id) {
    seccomp_notif_resp response{.id = id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
    ioctl(syncs, SECCOMP_IOCTL_NOTIF_SEND, &response);
  });
}

int RunDelays(int argc, char** argv) {
  Flags flags(argc, argv);
  const auto listener = static_cast<int>(flags.Number("--socket", 0));
  const auto port = static_cast<uint16_t>(flags.Number("--target-port", 0));
  const auto syncs = static_cast<int>(flags.Number("--syncs", 0));
  const microseconds link(flags.Number("--link-us", 0)), sync(flags.Number("--sync-us", 0));
  flags.RefuseUnread();
  if (listener == 0 || port == 0 || syncs == 0) flags.Refuse("--socket, --target-port and --syncs are required");
  prctl(PR_SET_TIMERSLACK, 1);
  std::thread([=] {
    for (int client = 0; (client = accept(listener, nullptr, nullptr)) >= 0;)
      std::thread(Relay, client, port, link).detach();
  }).detach();
  DelaySyncs(syncs, sync);
  return 0;
}

}  // namespace
}  // namespace regent::bench

int main(int argc, char** argv) { return regent::bench::RunDelays(argc, argv); }
