// A non-blocking UDP socket for IPv4 broadcasts. Nodes use broadcasts to find members whose addresses have changed
// (server/transport/peer/announcements.h). Routers do not forward broadcasts, so they reach only the local network. The
// class is an interface so that tests can replace the network.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace regent::server {

class BroadcastSocket {
 public:
  static constexpr size_t kBytesMax = 128;  // Receive truncates longer datagrams

  struct Datagram {
    std::string bytes;
    std::string from;  // the sender's IP address
  };

  // Binds a real socket to `port` on all addresses.
  static absl::StatusOr<std::unique_ptr<BroadcastSocket>> Open(uint16_t port);
  virtual ~BroadcastSocket() = default;

  // Broadcasts `bytes` on the network interface of this name, to the port on which this socket listens. Does nothing if
  // the interface is missing or down.
  virtual void Send(const std::string& interface, const std::string& bytes) = 0;
  virtual std::optional<Datagram> Receive() = 0;  // nullopt: nothing has arrived
};

}  // namespace regent::server
