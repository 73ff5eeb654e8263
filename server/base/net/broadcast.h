// A non-blocking UDP socket for IPv4 broadcasts, which routers do not forward.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace regent::server {

class BroadcastSocket {
 public:
  static constexpr size_t kBytesMax = 128;  // longer datagrams are cut

  struct Datagram {
    std::string bytes;
    std::string from;  // an IP address
  };

  static absl::StatusOr<std::unique_ptr<BroadcastSocket>> Open(uint16_t port);
  virtual ~BroadcastSocket() = default;

  // To the same port. Does nothing if the interface is missing or down.
  virtual void Send(const std::string& interface, const std::string& bytes) = 0;
  virtual std::optional<Datagram> Receive() = 0;  // nullopt: nothing has arrived
};

}  // namespace regent::server
