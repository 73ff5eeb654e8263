// The seam for a connection to one other server: a member, or a member of a move's source. It repeats nothing. grpc_client.h has
// the one for production.
//
// Threads: any. Callbacks run on any thread, also before the function returns, and must not block.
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
  std::string_view path;  // a constant
  MonotonicTime deadline = MonotonicTime::max();
  std::vector<std::pair<const char*, std::string>> metadata = {};  // printable
};

class Channel {
 public:
  virtual ~Channel() = default;

  virtual bool is_connected() const = 0;  // a call connects it
  // The server's last message. A large one shows only when it is complete, so Ping asks on another connection meanwhile.
  virtual MonotonicTime heard() const = 0;
  virtual void Ping() = 0;
  // Whether something accepts connections at its address, even if no call succeeds. Blocks for a few seconds at most.
  virtual bool IsListening() = 0;

  // Also for a stream with one request and one response. `done` runs exactly once. The result cancels the call.
  using Cancel = std::function<void()>;
  virtual Cancel Unary(const CallHeader& header, std::string_view request, api::Done<api::WireMessage> done) = 0;
  // `receiver` gets the messages and the status. Back-pressure passes in both directions.
  virtual std::unique_ptr<api::StreamHandler> Stream(const CallHeader& header, std::shared_ptr<api::Call> receiver) = 0;

  enum class Calls : uint8_t { kStreams, kAll };
  virtual void Abort(Calls which) = 0;  // they end with ErrTimeoutDueToConnectionLost
};

// The first call makes the connection, within `timeout`, and only if the member proves to have the key.
using OpenMemberChannel =
    std::function<std::shared_ptr<Channel>(const SocketAddress&, const std::string& key, Duration timeout)>;

// Frees the pieces one by one, so that a large message is not held twice.
inline std::string JoinPieces(api::WireMessage message) {
  std::string whole;
  whole.reserve(api::SizeBytes(message));
  for (api::SharedBytes& piece : message) whole += *std::exchange(piece, nullptr);
  return whole;
}

}  // namespace regent::server
