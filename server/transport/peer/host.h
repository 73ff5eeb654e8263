// The interface to everything that a node needs from its machine, besides the data directory: its key pair, its
// addresses, the network, threads and the wall clock. Production uses system_host.h. The deterministic simulation has
// its own implementation, so it can run all code that is built on this interface.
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

// The key pair and certificate that a node generates to identify itself to its peers
// (server/base/net/self_certificate.h). The functions block on the disk.
class OwnKey {
 public:
  virtual ~OwnKey() = default;

  // Generates the key and the certificate if they are missing, and if the settings ask for such a key.
  virtual absl::Status Ensure() = 0;
  virtual std::string Read() = 0;  // the private key; empty if it cannot be read
  // Restore installs a private key that Read has returned, and Remove deletes the key. Call Ensure after either.
  virtual absl::Status Restore(const std::string& private_key) = 0;
  virtual absl::Status Remove() = 0;
  // The digest of the public key, in the form of api::Member::key.
  virtual absl::StatusOr<std::string> Digest() = 0;
};

class Host {
 public:
  virtual ~Host() = default;

  virtual OwnKey& key() = 0;
  virtual Questions& questions() = 0;  // makes one-off requests to other nodes
  // Opens the transport for the lasting connections between members.
  virtual absl::StatusOr<std::unique_ptr<TcpTransport>> OpenTransport(TransportOptions options, Metrics& metrics) = 0;
  // Opens the UDP socket on which members announce their addresses (announcements.h).
  virtual absl::StatusOr<std::unique_ptr<BroadcastSocket>> OpenBroadcasts(uint16_t port) = 0;
  // These four look up the machine's IP addresses, like the functions of the same names in
  // server/base/net/own_address.h. A card is a network interface.
  virtual absl::StatusOr<std::string> OwnAddress() = 0;
  virtual std::string AddressTowards(const std::string& other) = 0;
  virtual std::vector<CardAddress> CardAddresses() = 0;
  virtual std::map<std::string, std::string> LocalAddresses() = 0;

  // Creates a loop, a queue of tasks that run one at a time. In production, the loop has a thread of its own.
  virtual std::unique_ptr<StoppableLoop> NewLoop(const std::string& name) = 0;
  virtual double UnixSeconds() = 0;
};

}  // namespace regent::server
