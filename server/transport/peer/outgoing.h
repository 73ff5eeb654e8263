// A connection that carries this member's messages and notes to one peer, on one lane. It connects, sends the hello,
// sends messages, and reconnects after a failure. The peer sends nothing but the answer to the hello.
//
//   kWaiting     until the next attempt
//   kLookingUp   the host name is being resolved on another thread
//   kConnecting → kHandshaking (TLS) → kGreeting (hello sent) → kOpen
//
// Messages that are sent before the connection is open are queued briefly. If the attempt fails, they are dropped: Raft
// tolerates lost messages, and old ones are useless.
//
// Owner: the transport's thread. Send() and open() may be called from any thread: Send() writes directly to the socket
// if the queue is empty, so that a message needs no wake-up of another thread.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "raft/types.h"
#include "server/base/net/byte_stream.h"
#include "server/base/runtime/mutex.h"
#include "server/transport/peer/frame.h"
#include "server/transport/peer/options.h"
#include "server/transport/peer/peer_metrics.h"
#include "server/transport/peer/shared_addresses.h"

namespace regent::server {

class Outgoing {
 public:
  // Called on the transport's thread, except where noted.
  struct Environment {
    const TransportOptions& options;
    SharedAddresses& addresses;
    std::function<void(int fd)> watch;  // registers the socket with epoll: edge-triggered, both directions
    std::function<void(const std::string& host)> look_up;  // the result arrives in OnAddresses
    std::function<void()> go_on_later;                     // requests a call of OnReady; from any thread
    std::function<uint64_t(uint64_t limit)> random_below;
    std::function<void(const Outgoing&)> opened;
    std::function<void(const Refusal&)> refused;
    std::function<absl::Status(raft::NodeId peer, uint8_t readable)> check_format;  // as in TransportEvents
  };

  Outgoing(raft::NodeId peer, Lane lane, std::vector<PeerUrl> urls, Environment environment, PeerMetrics metrics);

  ~Outgoing();

  // Queues complete frames. Returns false if they were dropped. From any thread.
  bool Send(std::string frames);
  bool open() const { return open_since_.load(std::memory_order_relaxed) != MonotonicTime(); }
  std::optional<MonotonicTime> open_since() const {
    const MonotonicTime since = open_since_.load(std::memory_order_relaxed);
    return since == MonotonicTime() ? std::nullopt : std::optional(since);
  }
  bool IsStalled() const;  // as in Transport

  // The newest command format that the peer can read; nullopt: not open. From any thread.
  std::optional<uint8_t> command_format() const {
    const MutexLock lock(mutex_);
    return command_format_;
  }
  // False if the connection is open, but the peer can no longer read the cluster's command format.
  bool StillReadable() const {
    const std::optional<uint8_t> format = command_format();
    return !format.has_value() || CheckFormat(*format).ok();
  }

  void SetUrls(std::vector<PeerUrl> urls);
  // Connects anew, unless this connection has the same two ends as `open`, another lane to the same peer. After one end has got a
  // new address, an idle lane would otherwise notice that only seconds later.
  void Follow(const Outgoing& open);
  // Starts an attempt to connect when it is due, and aborts one that takes too long.
  void Tick(MonotonicTime now);
  void OnReady(MonotonicTime now);  // the socket has an event, or go_on_later was called
  void OnAddresses(const std::string& host, const absl::StatusOr<std::vector<std::string>>& addresses,
                   MonotonicTime now);
  // Lets other peers dial the address of the current attempt. Call it before this connection is dropped.
  void EndTurn();

 private:
  enum class Phase : uint8_t { kWaiting, kLookingUp, kConnecting, kHandshaking, kGreeting, kOpen };
  struct Connecting {
    OwnedFd fd;
    bool secure = false;
    std::string host;
  };

  bool TakeTurn(const SocketAddress& address, MonotonicTime now);
  void Dial(const SocketAddress& address, MonotonicTime now);
  void SetStream(OwnedFd fd, SslHandle ssl);
  void OnConnected(MonotonicTime now);
  void Handshake(MonotonicTime now);
  bool IsPeers(const std::string& key) const;
  void Greet(MonotonicTime now);
  void AwaitWelcome(MonotonicTime now);
  void OnAnswer(const Frame& frame, MonotonicTime now);
  void WatchOpen(MonotonicTime now);
  void Fail(const std::string& why, MonotonicTime now);
  void Close();
  void StartOverAt(const PeerUrl& next);
  void Select(const PeerUrl& next);
  void SetActive(bool active);
  absl::Status CheckFormat(uint8_t readable) const {
    return environment_.check_format ? environment_.check_format(peer_, readable) : absl::OkStatus();
  }
  const PeerUrl& url() const { return urls_[attempt_ % urls_.size()]; }

  void ObserveRoundTrip() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Writes queued frames, up to a limit per call. Returns false if the stream failed.
  bool Flush() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Forget() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  ByteStream::Moved ReadSome();

  const raft::NodeId peer_;
  const Lane lane_;
  const Environment environment_;
  const TransportOptions& options_;
  PeerMetrics metrics_;

  // Owned by the transport's thread:
  std::vector<PeerUrl> urls_;
  Phase phase_ = Phase::kWaiting;
  std::optional<Connecting> connecting_;  // in Phase::kConnecting
  PeerUrl dialled_;                       // by the last attempt
  std::string turn_at_;                   // the address of the attempt, in Environment::addresses; empty: none
  MonotonicTime due_;                     // time of the next attempt, or deadline of the current one
  uint64_t attempt_ = 0;
  int failures_ = 0;  // consecutive
  int handshake_growth_ = 1;
  MonotonicTime opened_at_;
  std::string looking_up_;      // the host name being resolved, whatever the phase; empty: none
  std::string local_host_;      // of the connection
  std::string read_error_;      // the last error of ReadSome
  std::set<std::string> said_;  // reasons of failed attempts since the last success: each is logged once
  FrameReader reader_{kHelloBytesMax};

  std::atomic<MonotonicTime> open_since_{MonotonicTime()};  // MonotonicTime(): not open
  mutable Mutex mutex_;
  std::unique_ptr<ByteStream> stream_ ABSL_GUARDED_BY(mutex_);
  std::optional<uint8_t> command_format_ ABSL_GUARDED_BY(mutex_);
  bool may_write_ ABSL_GUARDED_BY(mutex_) = false;     // the hello was accepted and no write has failed
  MonotonicTime observed_at_ ABSL_GUARDED_BY(mutex_);  // time of the last round-trip sample
  std::deque<std::string> queue_ ABSL_GUARDED_BY(mutex_);
  size_t queued_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t first_sent_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // bytes of the first queue element that are already sent
};

}  // namespace regent::server
