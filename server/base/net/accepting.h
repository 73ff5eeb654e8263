// The listening sockets of one epoll loop. Owned by the loop's thread once it runs.
//
// When the process has `open_files_max` open files, or runs out of file descriptors, accepting pauses until Set turns it on
// again. Otherwise the sockets, which stay readable, would keep the loop busy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "server/base/net/socket.h"

namespace regent::server {

class Accepting {
 public:
  // Events of the sockets have the value `first_event` plus the socket's index. `what` names the activity in log lines,
  // such as "accepting".
  Accepting(uint64_t first_event, std::string what, int open_files_max = std::numeric_limits<int>::max())
      : first_event_(first_event), what_(std::move(what)), open_files_max_(open_files_max) {}

  // Opens a socket like OpenListenSocket. Indices follow the order of the calls.
  [[nodiscard]] absl::Status Open(SocketAddress& address);
  void Close() { sockets_.clear(); }
  size_t size() const { return sockets_.size(); }

  void Set(int epoll, bool on);
  bool on() const { return on_; }

  bool IsEvent(uint64_t event) const { return event >= first_event_ && event < end(); }
  uint64_t end() const { return first_event_ + sockets_.size(); }  // one past the last event value of these sockets
  size_t IndexOf(uint64_t event) const { return event - first_event_; }

  // Accepts some of the waiting connections, but not all, because the loop has other work, too. They are non-blocking.
  void Accept(int epoll, size_t index, const std::function<void(OwnedFd)>& accepted);

 private:
  bool MayOpenMore() const;

  const uint64_t first_event_;
  const std::string what_;
  const int open_files_max_;
  std::vector<OwnedFd> sockets_;
  bool on_ = false;
};

}  // namespace regent::server
