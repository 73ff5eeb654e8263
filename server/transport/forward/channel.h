// The interface of a client connection to one other server, over which a node forwards gRPC calls. The server is a
// member of this cluster or, during a live move (an online migration), of the etcd that Regent replaces. A channel
// never retries a call. grpc_client.h implements the interface for production, and the simulation has its own
// implementation.
//
// Threads: any. Callbacks run on any thread, even before the function returns, and must not block.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/service/backend.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

struct CallHeader {
  std::string_view path;  // the gRPC method; must refer to a constant
  MonotonicTime deadline = MonotonicTime::max();
  std::vector<std::pair<const char*, std::string>> metadata = {};  // the values must be printable
};

class Channel {
 public:
  virtual ~Channel() = default;

  virtual bool is_connected() const = 0;  // a channel connects when a call is made
  // When the server's last message arrived, for failure detection. A large message counts only when it is complete, so
  // a slow transfer looks like a dead server.
  virtual MonotonicTime heard() const = 0;
  // Probes the server on a second connection, so that heard() advances during such a transfer.
  virtual void Ping() = 0;
  // Whether anything accepts connections at the server's address, even if no call succeeds. Blocks for a few seconds at
  // most.
  virtual bool IsListening() = 0;

  // Unary starts a call with one request and one response, also if the method is a stream. `done` runs exactly once.
  // Calling the returned function cancels the call.
  using Cancel = std::function<void()>;
  virtual Cancel Unary(const CallHeader& header, std::string_view request, api::Done<api::WireMessage> done) = 0;
  // Opens a stream. Pass the client's messages to the returned handler; `receiver` gets the server's messages and the
  // final status. Back-pressure works in both directions.
  virtual std::unique_ptr<api::StreamHandler> Stream(const CallHeader& header, std::shared_ptr<api::Call> receiver) = 0;

  enum class Calls : uint8_t { kStreams, kAll };
  // Ends the running streams, or all running calls, with ErrTimeoutDueToConnectionLost.
  virtual void Abort(Calls which) = 0;
};

// Creates a channel to a member. The first call connects, within `timeout`, and only if the server proves in the TLS
// handshake that it has the member's key pair. `key` is the digest of the public key (api::Member::key).
using OpenMemberChannel =
    std::function<std::shared_ptr<Channel>(const SocketAddress&, const std::string& key, Duration timeout)>;

// Concatenates the pieces of a message. Frees the pieces one by one, so that a large message is not held twice.
inline std::string JoinPieces(api::WireMessage message) {
  std::string whole;
  whole.reserve(api::SizeBytes(message));
  for (api::SharedBytes& piece : message) whole += *std::exchange(piece, nullptr);
  return whole;
}

}  // namespace regent::server
