// A non-blocking UDP socket for IPv4 broadcasts, which routers do not forward.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "server/net/socket.h"

namespace regent::server {

class BroadcastSocket {
 public:
  static constexpr size_t kBytesMax = 128;  // longer datagrams are cut

  struct Datagram {
    std::string bytes;
    std::string from;  // an IP address
  };

  static absl::StatusOr<BroadcastSocket> Open(uint16_t port);

  // To the same port. Does nothing if the interface is missing or down.
  void Send(const std::string& interface, const std::string& bytes) const;
  std::optional<Datagram> Receive() const;  // nullopt: nothing has arrived

 private:
  BroadcastSocket(OwnedFd fd, uint16_t port) : fd_(std::move(fd)), port_(port) {}

  OwnedFd fd_;
  uint16_t port_;
};

}  // namespace regent::server
