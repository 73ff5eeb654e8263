// The source of a simulated move. A member of Regent stands in for etcd, behind its real services: the conformance suite
// compares the two. It has three addresses, whose calls the network delays and loses.
//
// As kine, it has no cluster ID, keeps no leases, and lacks all services except KV and Watch.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "api/service/services.h"
#include "tests/sim/site.h"

namespace regent::sim {

enum class SourceKind : uint8_t { kEtcd, kKine };

class SimulatedEtcd {
 public:
  static constexpr size_t kAddresses = 3;
  struct Faults {
    std::array<bool, kAddresses> is_silent{};
    const Installation* cut_off = nullptr;
    bool delays_alarms = false;  // their changes arrive up to ten seconds late
    bool delays_puts = false;    // some, or their responses, by up to a second; events lag, too
    bool loses_responses = false;
    bool stalls_watches = false;
  };

  SimulatedEtcd(Site& site, SourceKind kind);
  ~SimulatedEtcd();

  static storage::MoveSource Source();
  server::MoveOptions OptionsFor(const Installation& machine, SimulatedHost& host);

  server::Node* node() const;  // null: it does not serve
  const storage::StateMachine& store() const {
    return *machine_.process()->storage()->state_machine;
  }  // REQUIRES: node()
  Faults& faults() { return faults_; }
  uint64_t late_alarms() const { return late_alarms_; }

  void SwitchOff();
  void SwitchOn() { machine_.SwitchOn(); }
  absl::Status Restore(const std::string& file);

 private:
  class Channel;
  class Exchange;

  const api::Method* FindMethod(const std::string& path);  // null: it does not serve

  Site& site_;
  const SourceKind kind_;
  std::mt19937_64 random_;
  const std::unique_ptr<api::Credentials> credentials_;
  std::vector<std::unique_ptr<api::Services>> services_;  // of all its processes
  Installation machine_;
  const std::unique_ptr<SimulatedLoop> wire_;
  std::map<std::string, api::Method> methods_;      // empty: the process has no services yet
  std::vector<std::shared_ptr<Exchange>> running_;  // some have ended
  Faults faults_;
  uint64_t late_alarms_ = 0;
};

}  // namespace regent::sim
