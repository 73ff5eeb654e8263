// The clients of a simulated site. They write and read through every machine, and check each answer:
//   * the writes form one history (ledger.h), and a spare does not go back to an older one than it has seen;
//   * no member answers from before its admission, and none accepts a write without a login while users are enabled.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/installation.h"
#include "tests/sim/ledger.h"
#include "tests/sim/truth.h"
#include "tests/sim/user_client.h"

namespace regent::sim {

struct SiteClientCounters {
  uint64_t writes = 0, through_spares = 0, reads = 0, permitted = 0, denied = 0;
};

class SiteClients {
 public:
  SiteClients(World& world, const std::vector<Installation*>& machines, Verdict& verdict);
  ~SiteClients() { loop_->Kill(); }

  void EnableUsers();
  bool SetPaused(bool is_paused);  // returns the value before
  // Reads from the node in the first moments of its life.
  void OnJoined(Installation& machine);      // from now on, they also keep changing them
  std::string Write(Installation& machine);  // returns the key
  // When the member on this machine last acknowledged a write.
  MonotonicTime acknowledged_at(const Installation& machine) { return memory_[&machine].acknowledged_at; }
  // The first spare that has gone back since the last call; empty: none. An operator's order permits that.
  std::string TakeStepBack() { return std::exchange(step_back_, ""); }

  Ledger& ledger() { return ledger_; }
  SiteClientCounters counters() const;

 private:
  struct Memory {
    MonotonicTime acknowledged_at;
    std::weak_ptr<void> process;  // that the rest is about
    int64_t revision = 0;         // of the member, at the last look
    // The latest history that a spare had seen at the last two looks, which are some seconds apart.
    server::ConfigurationEpoch seen, seen_before;
    MonotonicTime look_at;
  };

  void Act();
  void Look(Installation& machine);
  void Read(Installation& machine);
  void WriteWithoutLogin(Installation& machine);

  World& world_;
  const std::vector<Installation*>& machines_;
  Verdict& verdict_;
  const std::unique_ptr<SimulatedLoop> loop_ = world_.scheduler.NewLoop("clients");
  Ledger ledger_;
  SiteClientCounters counters_;
  uint64_t turns_ = 0;
  bool is_paused_ = false;
  bool is_acting_ = true;  // a call of Act is due
  std::optional<UserClient> users_;
  std::map<const Installation*, Memory> memory_;  // never iterated: its order differs between runs
  // By origin and member: a revision that the cluster had reached before it admitted the member.
  std::map<std::pair<uint64_t, uint64_t>, int64_t> admitted_after_;
  std::string step_back_;
};

}  // namespace regent::sim
