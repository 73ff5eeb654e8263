// The network of a simulated site. It knows machines by their addresses, and carries connections, as TCP does: a link that is
// cut in one direction only, as by a firewall, stops the connections that are dialled in that direction.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <utility>

#include "server/base/net/broadcast.h"
#include "tests/sim/scheduler.h"

namespace regent::sim {

class PeerPort;

// What connects a machine with the network.
struct Plug {
  std::string address;
  bool has_power = false;
  bool is_bound = false;          // a process has the peer port. Otherwise, a connection is refused at once
  PeerPort* port = nullptr;       // that accepts connections
  uint64_t bytes_per_second = 0;  // 0: no limit
  bool is_isolated = false;
  bool is_elsewhere = false;  // in another network, also after Heal
  bool accepts_no_connections = false;
  std::weak_ptr<std::deque<server::BroadcastSocket::Datagram>> broadcasts = {};
};

class Wires {
 public:
  Wires(Scheduler& scheduler, uint64_t seed) : random_(seed), loop_(scheduler.NewLoop("wires")) {}
  ~Wires() { loop_->Kill(); }

  Plug& AddPlug() { return plugs_.emplace_back(Plug{.address = NewAddress()}); }
  std::string NewAddress();
  Plug* Find(const std::string& address);  // null: no machine has it

  void Cut(const Plug& from, const Plug& to) { cut_.emplace(&from, &to); }
  // In both directions, a message above kPacketBytes breaks its connection, as a wrong MTU does.
  static constexpr size_t kPacketBytes = 1400;
  void LoseLargeMessages(const Plug& one, const Plug& other) { narrow_.insert({{&one, &other}, {&other, &one}}); }
  bool LosesLargeMessages(const Plug& from, const Plug& to) const { return narrow_.contains({&from, &to}); }
  bool has_narrow_links() const { return !narrow_.empty(); }
  void SetDelay(Duration least, Duration most) { delay_ = {least, most}; }
  void Heal();  // all links and plugs
  bool Passes(const Plug& from, const Plug& to) const;

  Loop& loop() { return *loop_; }
  Duration Delay();
  uint64_t Draw(uint64_t choices) { return random_() % choices; }

  // One question on a new connection. `serve` runs at the port that has the address. The task that it passes to `reply` runs
  // when the answer has travelled back. If that does not happen within `timeout`, `failed` runs instead.
  using Reply = std::function<void(std::function<void()> on_answer)>;
  void Ask(Plug& from, const std::string& address, Duration timeout, std::function<void(PeerPort&, Reply)> serve,
           const std::function<void()>& failed);
  void Broadcast(const Plug& from, const std::string& bytes);

  // Called for each message or note that a process receives. May be null.
  std::function<void(const Plug& from, const Plug& to)> on_heard;

 private:
  static constexpr std::pair<Duration, Duration> kUsualDelay = {std::chrono::microseconds(200),
                                                                std::chrono::milliseconds(2)};

  std::mt19937_64 random_;
  const std::unique_ptr<SimulatedLoop> loop_;
  std::deque<Plug> plugs_;
  uint64_t addresses_ = 0;
  std::set<std::pair<const Plug*, const Plug*>> cut_, narrow_;  // never iterated: their order differs between runs
  std::pair<Duration, Duration> delay_ = kUsualDelay;
};

}  // namespace regent::sim
