// Does the TLS handshakes of accepted connections, on a thread of its own. A handshake takes up to a millisecond of CPU
// time. The thread has a lower priority than those that serve requests, so that a crowd of new clients, as after the
// restart of an API server, does not delay the calls of the others.
//
// Limits: a handshake must end within `timeout`, ten seconds in etcd. Above `pending_max` or kPendingMax handshakes, or half of the file
// descriptors for clients, the oldest one is dropped. So clients that never end their handshakes do not keep the others out.
// A client that sends nothing costs only its socket.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "server/base/net/byte_stream.h"
#include "server/base/net/server_tls.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"

namespace regent::server {

class TlsHandshakes {
 public:
  static constexpr size_t kPendingMax = 16 * 1024;

  // A connection whose client is allowed to connect. Requests may already have arrived, so read it without waiting for an
  // event of epoll.
  struct Ready {
    ByteStream stream;
    bool is_http2 = false;
    std::string common_name;  // of the client's certificate; empty: none
  };
  // Both are called on the thread of this object.
  struct Events {
    std::function<void(size_t address, Ready)> on_ready;  // `address` as given to Add
    std::function<void(std::string_view why, std::string_view peer)> on_failed;
  };

  TlsHandshakes(std::unique_ptr<ServerTls> tls, Duration timeout, size_t pending_max, Events events);
  ~TlsHandshakes();  // stops if needed

  void Start();
  void Stop();                           // drops the pending connections
  void Add(OwnedFd fd, size_t address);  // a non-blocking socket; from any thread

 private:
  struct Pending {
    OwnedFd fd;  // until the first bytes arrive
    std::unique_ptr<ByteStream> stream;
    std::string peer;  // set with the stream, because a client that has disconnected has no address any more
    size_t address = 0;
    MonotonicTime deadline;
  };

  void Run();
  void Adopt();
  void Advance(uint64_t id);
  bool Begin(Pending& pending);
  void Finish(Pending pending);
  void Fail(const Pending& pending, std::string_view why);
  void DropOverdue(MonotonicTime now);
  int TimeoutMilliseconds(MonotonicTime now) const;

  const std::unique_ptr<ServerTls> tls_;
  const Duration timeout_;
  const size_t pending_max_;
  const Events events_;
  const OwnedFd epoll_, wake_;
  std::atomic<bool> stopping_{false};
  std::thread thread_;

  Mutex mutex_;
  std::vector<Pending> arrived_ ABSL_GUARDED_BY(mutex_);

  // Owned by the thread:
  std::map<uint64_t, Pending> pending_;  // by the value of their events, which is also the order of their deadlines
  uint64_t last_id_ = 0;                 // 0 is the event of wake_
};

}  // namespace regent::server
