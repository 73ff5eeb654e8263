// A connection to another member's peer port on which the calling thread waits. For the few requests that are not part of
// the running transport: asking for the member list, and joining.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/base/net/byte_stream.h"
#include "server/base/net/tls.h"
#include "server/base/runtime/loop.h"
#include "server/transport/peer/frame.h"
#include "server/transport/peer/peer_url.h"

namespace regent::server {

class BlockingConnection {
 public:
  // Connects, with TLS if the URL is secure. Nothing is sent beyond the TLS handshake. All errors of this class are
  // Unavailable, and do not name the address.
  static absl::StatusOr<BlockingConnection> Open(const PeerUrl& url, const std::optional<TlsOptions>& tls,
                                                 MonotonicTime deadline);

  // The public key of the other side (server/base/net/public_key.h).
  std::string key() const;
  std::string remote_host() const;  // its IP address

  absl::Status Send(std::string_view frames);
  // The frame is valid until the next call.
  absl::StatusOr<Frame> Receive(MonotonicTime deadline);

 private:
  explicit BlockingConnection(ByteStream stream);

  ByteStream stream_;
  FrameReader reader_;
};

}  // namespace regent::server
