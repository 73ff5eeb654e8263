// Transports with real sockets on the loopback interface, without a node behind them. Each records what it receives.
#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "server/base/runtime/metrics.h"
#include "server/base/runtime/mutex.h"
#include "server/transport/peer/refusal_rules.h"
#include "server/transport/peer/tcp_transport.h"

namespace regent::testing {

using server::MutexLock;

// Waits for the condition. Returns false after a minute.
inline bool Await(const std::function<bool()>& condition) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  while (!condition()) {
    if (std::chrono::steady_clock::now() >= end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

class Member {
 public:
  explicit Member(uint64_t id, std::function<void(server::TransportOptions&)> change = nullptr) : id_{id} {
    server::TransportOptions options{.cluster_id = 0xc1, .self = {id}, .listen = {{.address = {.host = "127.0.0.1"}}}};
    options.seed = id;
    // Long timeouts, so that a busy machine does not look like a broken network.
    options.connect_timeout = std::chrono::seconds(5);
    options.unconfirmed_max = std::chrono::minutes(1);
    options.hello_timeout = std::chrono::minutes(1);
    if (change) change(options);
    own_ = {.cluster_id = options.cluster_id, .origin = options.origin, .id = options.self};
    auto opened = server::TcpTransport::Open(std::move(options), metrics_);
    if (!opened.ok()) {
      ADD_FAILURE() << opened.status();
      return;
    }
    transport_ = *std::move(opened);
  }
  ~Member() { Stop(); }

  void Start(std::function<std::optional<server::Refusal>(const server::Hello&)> admit = nullptr,
             std::function<absl::Status(raft::NodeId, uint8_t)> check_format = nullptr) {
    server::TransportEvents events = Events();
    events.judge = [this, admit, check_format](const server::Hello& hello, server::KeyMatch key) {
      server::KnownSender sender{.key = key};
      if (check_format) sender.standing.format = check_format(hello.from, hello.command_format);
      const std::optional<server::Refusal> refusal = server::EvaluateHello(own_, sender, hello);
      return refusal.has_value() || !admit ? refusal : admit(hello);
    };
    events.check_format = std::move(check_format);
    transport_->Start(std::move(events));
  }
  // The events of Start, for a test that handles some of them itself and starts the transport.
  server::TransportEvents Events() {
    return {.on_message =
                [this](raft::Message message) {
                  const MutexLock lock(mutex_);
                  heard_.push_back(std::move(message));
                },
            .on_note =
                [this](raft::NodeId from, server::PeerNote note) {
                  const MutexLock lock(mutex_);
                  notes_.emplace_back(from, std::move(note));
                },
            .on_peer_gone =
                [this](raft::NodeId peer) {
                  const MutexLock lock(mutex_);
                  gone_.push_back(peer);
                },
            .on_refused =
                [this](raft::NodeId, const server::Refusal& refusal) {
                  const MutexLock lock(mutex_);
                  last_refusal_ = refusal;
                  ++refusals_;
                },
            .judge = [this](const server::Hello& hello,
                            server::KeyMatch key) { return server::EvaluateHello(own_, {.key = key}, hello); },
            .members =
                [] {
                  return std::vector<api::Member>{
                      {.id = 7, .name = "seven", .peer_urls = {"http://a:1"}, .is_learner = true}};
                }};
  }
  void Stop() {
    if (transport_ != nullptr) transport_->Stop();
    transport_ = nullptr;
  }

  server::PeerUrl url() const { return transport_->listen()[0]; }
  server::TcpTransport& transport() { return *transport_; }
  server::Metrics& metrics() { return metrics_; }
  raft::NodeId id() const { return id_; }
  bool Connected(const Member& other) { return transport_->ConnectedSince(other.id()).has_value(); }

  void Say(raft::NodeId to, uint64_t number) {
    transport_->Send({{.from = id_, .to = to, .term = {1}, .body = raft::AppendAccepted{.match = {number}}}});
  }
  std::vector<raft::Message> heard() {
    const MutexLock lock(mutex_);
    return heard_;
  }
  std::vector<std::pair<raft::NodeId, server::PeerNote>> notes() {
    const MutexLock lock(mutex_);
    return notes_;
  }
  int refusals() const { return refusals_; }
  server::Refusal last_refusal() {
    const MutexLock lock(mutex_);
    return last_refusal_;
  }
  std::vector<raft::NodeId> gone() {
    const MutexLock lock(mutex_);
    return gone_;
  }

 private:
  const raft::NodeId id_;
  server::OwnFacts own_;
  server::Metrics metrics_;
  server::Mutex mutex_;
  std::atomic<int> refusals_{0};
  server::Refusal last_refusal_ ABSL_GUARDED_BY(mutex_);
  std::vector<raft::Message> heard_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::pair<raft::NodeId, server::PeerNote>> notes_ ABSL_GUARDED_BY(mutex_);
  std::vector<raft::NodeId> gone_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<server::TcpTransport> transport_;
};

}  // namespace regent::testing
