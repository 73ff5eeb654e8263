// The seam for what a node needs from its machine, besides the data directory: its key, its addresses, the network and the
// wall clock. Production uses system_host.h. The simulation has its own, and runs everything that is built on this one.
//
// Threads: any.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/net/broadcast.h"
#include "server/base/net/own_address.h"
#include "server/base/runtime/stoppable_loop.h"
#include "server/transport/peer/questions.h"
#include "server/transport/peer/tcp_transport.h"

namespace regent::server {

// The key that a node generates for its peers (server/base/net/self_certificate.h). The functions wait for the disk.
class OwnKey {
 public:
  virtual ~OwnKey() = default;

  // Generates what is missing, if the settings ask for such a key.
  virtual absl::Status Ensure() = 0;
  virtual std::string Read() = 0;  // the private key; empty if it cannot be read
  // Call Ensure after these two.
  virtual absl::Status Restore(const std::string& private_key) = 0;
  virtual absl::Status Remove() = 0;
  virtual absl::StatusOr<std::string> Digest() = 0;  // as api::Member::key
};

class Host {
 public:
  virtual ~Host() = default;

  virtual OwnKey& key() = 0;
  virtual Questions& questions() = 0;
  virtual absl::StatusOr<std::unique_ptr<TcpTransport>> OpenTransport(TransportOptions options, Metrics& metrics) = 0;
  virtual absl::StatusOr<std::unique_ptr<BroadcastSocket>> OpenBroadcasts(uint16_t port) = 0;
  // As in server/base/net/own_address.h.
  virtual absl::StatusOr<std::string> OwnAddress() = 0;
  virtual std::string AddressTowards(const std::string& other) = 0;
  virtual std::vector<CardAddress> CardAddresses() = 0;
  virtual std::map<std::string, std::string> LocalAddresses() = 0;

  virtual std::unique_ptr<StoppableLoop> NewLoop(const std::string& name) = 0;
  virtual double UnixSeconds() = 0;
};

}  // namespace regent::server
