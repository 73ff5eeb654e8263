// The simulated network between members. It delays messages and, if configured, loses, duplicates and reorders them,
// and cuts links in one or both directions. Notes (peer_note.h) are lost and delayed like messages, but never
// duplicated. The production gatekeeper decides who is heard.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <utility>
#include <vector>

#include "server/app/node.h"
#include "server/transport/peer/gatekeeper.h"
#include "storage/disk/newest_format.h"
#include "tests/sim/scheduler.h"

namespace regent::sim {

struct NetworkCounters {
  uint64_t sent = 0, delivered = 0, lost = 0, repeated = 0, cut_off = 0, false_alarms = 0, refused = 0;
};

class Network {
 public:
  struct Weather {
    uint64_t loss_one_in = 0;    // 0: never
    uint64_t repeat_one_in = 0;  // 0: never
    Duration delay_min = std::chrono::microseconds(200);
    Duration delay_max = std::chrono::microseconds(200);
  };

  Network(Scheduler& scheduler, uint64_t seed);
  ~Network();

  server::Transport& TransportOf(uint64_t id);
  // Called for every message when it is sent, even if it never arrives.
  void Observe(std::function<void(const raft::Message&)> observer) { observer_ = std::move(observer); }
  // Called for every accepted message or note, with the incarnation that its sender announced.
  void OnHeard(std::function<void(uint64_t from, uint64_t to, uint64_t incarnation)> heard) {
    heard_ = std::move(heard);
  }
  // Called when a process must end, because another member has refused it.
  void OnEnd(std::function<void(uint64_t id, server::Reaction reaction)> end) { end_ = std::move(end); }

  struct Process {
    server::OwnFacts facts;
    uint64_t incarnation = 0;
    uint8_t command_format = storage::NewestCommandFormat();  // the newest that it can read
  };
  // The member's process has started. `members`: the members it knows.
  void Connect(const Process& process, server::Node& node, const std::vector<api::Member>& members);
  // One attempt to connect. Returns whether it is accepted.
  bool Greet(uint64_t from, uint64_t to);
  void SetMembers(uint64_t id, const std::vector<api::Member>& members);
  // The process has ended. Members that it can reach see its connections close.
  void Disconnect(uint64_t id);
  // Only a connection breaks, but the other members believe that the process has ended.
  void FalseAlarm(uint64_t id);

  // True if both directions work, which a connection needs.
  bool Reaches(uint64_t from, uint64_t to) const { return !IsCut(from, to) && !IsCut(to, from); }
  void Cut(uint64_t from, uint64_t to) { cut_.emplace(from, to); }
  void Isolate(uint64_t id);
  void LoseReportsOf(uint64_t id) { unreported_ = id; }  // 0: of nobody
  void Heal() { cut_.clear(); }
  void SetWeather(Weather weather) { weather_ = weather; }

  const NetworkCounters& counters() const { return counters_; }

 private:
  class Link;
  struct Place {
    server::Node* node = nullptr;  // null: down
    MonotonicTime up_since;
    Process process;
    std::unique_ptr<server::Gatekeeper> gatekeeper;
    std::unique_ptr<Link> link;
  };

  bool IsCut(uint64_t from, uint64_t to) const { return cut_.contains({from, to}); }
  bool IsUp(uint64_t id) const;
  // Whether each of the two accepts the other's command format. REQUIRES: both are up.
  bool ReadTheSame(uint64_t one, uint64_t other) const;
  Duration Delay();
  bool OneIn(uint64_t times) { return times > 0 && random_() % times == 0; }
  bool Accepts(uint64_t to, const Process& sender);
  // May call `arrive` twice for one message.
  enum class Kind : uint8_t { kMessage, kNote };
  void Carry(uint64_t from, uint64_t to, Kind kind, std::function<void(server::Node&)> arrive);

  Scheduler& scheduler_;
  std::mt19937_64 random_;
  std::unique_ptr<SimulatedLoop> loop_;
  Weather weather_;
  std::map<uint64_t, Place> places_;
  std::set<std::pair<uint64_t, uint64_t>> cut_;
  uint64_t unreported_ = 0;
  NetworkCounters counters_;
  std::function<void(const raft::Message&)> observer_;
  std::function<void(uint64_t from, uint64_t to, uint64_t incarnation)> heard_;
  std::function<void(uint64_t id, server::Reaction reaction)> end_;
};

}  // namespace regent::sim
