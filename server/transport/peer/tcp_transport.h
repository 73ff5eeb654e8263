// The network between members: frames over TCP or TLS (frame.h, hello.h, message_codec.h and note_codec.h define the
// protocol).
//
// Each member connects to every other member. A connection carries messages only from the dialling side. When a peer's
// process ends, its connection to this member closes, which reports the failure at once. A network that is broken in
// one direction only breaks the connections of that direction only.
//
// Send() writes to the sockets directly on the calling thread, as far as they accept the data, so that a message needs
// no wake-up of another thread. One thread with epoll does the rest: it writes what remains and receives. Messages to
// unknown peers and messages that exceed a peer's queue are dropped; Raft retransmits them.
//
// Unknown peers: an incoming connection must identify itself as a member of this cluster within seconds and, if
// required, present a TLS certificate. Until then it can use only a few kilobytes. A connection that violates the
// protocol is closed.
#pragma once

#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/metrics.h"
#include "server/transport/messages/transport.h"
#include "server/transport/peer/options.h"

namespace regent::server {

class TcpTransport : public Transport {
 public:
  // Binds the addresses. Error messages name the address or the unusable file. `metrics` must outlive the transport.
  static absl::StatusOr<std::unique_ptr<TcpTransport>> Open(TransportOptions options, Metrics& metrics);
  ~TcpTransport() override = default;  // REQUIRES: Stop() has returned, or Start() was never called

  // The bound addresses in the order of TransportOptions::listen, with the real port in place of 0.
  virtual const std::vector<PeerUrl>& listen() const = 0;

  virtual void Start(TransportEvents events) = 0;
  // Closes all connections and stops the thread. No callback runs after it returns. Must not be called on the
  // transport's thread.
  virtual void Stop() = 0;

  // Sets the other members. Closes connections to peers that are no longer listed. From any thread.
  virtual void SetPeers(PeerUrls peers) = 0;
  // Where it tries to reach the peer: as in SetPeers, and then where the peer calls from (callers.h). From any thread.
  virtual std::vector<PeerUrl> UrlsOf(raft::NodeId peer) const = 0;
};

}  // namespace regent::server
