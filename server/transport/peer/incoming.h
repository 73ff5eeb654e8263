// A connection that another member has opened to this one. Checks the peer's identity, answers its hello and then
// receives its messages and notes. Also answers processes that ask for the member list or want to join.
//
// Owner: the transport's thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/base/net/byte_stream.h"
#include "server/transport/peer/frame.h"
#include "server/transport/peer/options.h"
#include "server/transport/peer/peer_metrics.h"

namespace regent::server {

class Incoming {
 public:
  enum class State : uint8_t {
    kUndecided,  // the hello has not been accepted yet
    kOpen,       // the hello was accepted
    kGone,       // the peer closed the connection
    kDropped,    // this side rejects the connection
    kHttp2,      // the connection is not for the transport: call HandOver
  };

  struct Environment {
    const TransportOptions& options;
    const TransportEvents& events;
    std::function<PeerMetrics(raft::NodeId)> metrics_of;
    std::function<void(std::string frame)> answer_later;  // requests a call of Answer; from any thread
  };

  Incoming(OwnedFd fd, SslHandle ssl, Environment environment, MonotonicTime deadline);

  // Reads and handles received frames, up to a limit per call. Returns true if there may be more to read.
  bool OnReadable();
  // epoll has reported the peer's end, and will not do so again. So OnReadable must read up to it.
  void OnHangUp() { hung_up_ = true; }
  // Sends the answer to a newcomer and ends the connection.
  void Answer(const std::string& frame);
  // Passes the connection to TransportEvents::on_http2. REQUIRES: kHttp2. Nothing else may be called afterwards.
  void HandOver() { environment_.events.on_http2(std::move(stream_), key_); }

  State state() const { return state_; }
  raft::NodeId from() const { return hello_.has_value() ? hello_->from : raft::kNobody; }
  // Whether the peer's hello would still be accepted. REQUIRES: kOpen.
  bool StillWelcome() const { return !Judge(*hello_).has_value(); }
  const std::vector<PeerUrl>& urls() const { return hello_->urls; }  // REQUIRES: kOpen
  // Whether the member list has the peer's key. REQUIRES: kOpen.
  bool HasListedKey() const;
  Lane lane() const { return hello_.has_value() ? hello_->lane : Lane::kRaft; }
  std::string address() const { return HostOf(peer_text_); }  // the peer's address without the port
  MonotonicTime deadline() const { return deadline_; }        // for the hello
  int fd() const { return stream_.fd(); }

 private:
  bool Handshake();
  // Returns whether the received bytes are a request for a page, or its beginning.
  bool ServePage();
  void OnFrame(const Frame& frame);
  void OnHello(std::string_view payload);
  void AnswerMembers();
  void OnJoin(const Frame& frame);
  std::optional<Refusal> Judge(const Hello& hello) const;
  void OnRaftMessage(std::string_view payload);
  void OnNote(std::string_view payload);
  void Drop(const std::string& why);
  static std::string HostOf(const std::string& peer_text);

  const Environment environment_;
  const TransportOptions& options_;
  ByteStream stream_;
  const std::string peer_text_;
  MonotonicTime deadline_;
  bool handshaken_ = false;
  bool hung_up_ = false;
  State state_ = State::kUndecided;
  FrameReader reader_{kHelloBytesMax};
  std::string key_;                                                              // of the TLS session; empty: plain
  std::optional<Hello> hello_;                                                   // the accepted hello
  enum class Joining : uint8_t { kNo, kHello, kAsked } joining_ = Joining::kNo;  // what a newcomer has sent
  std::optional<PeerMetrics> metrics_;
};

}  // namespace regent::server
