// The source of a simulated move. A member of Regent stands in for etcd, behind its real services: the conformance suite
// compares the two. It has three addresses, each of which answers as a member, and whose calls the network delays and loses.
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
    bool delays_ranges = false;  // each of their messages by 200 ms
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
  // kApart: without the flags that name the members. The last two addresses then lead to a twin with the same cluster ID.
  enum class Members : uint8_t { kTogether, kApart };
  absl::Status Restore(const std::string& file, Members members = Members::kTogether);
  bool TakesWritesTwice() const;
  storage::MemoryDisk Backup() { return machine_.Backup(); }  // REQUIRES: node()
  absl::Status Restore(const storage::MemoryDisk& backup, int64_t bump_revision);

 private:
  class Channel;
  class Exchange;

  bool IsOfTwin(size_t address) const { return is_apart_ && address > 0; }
  server::Node* NodeAt(size_t address) const;                              // null: it does not serve
  const api::Method* FindMethod(size_t address, const std::string& path);  // likewise
  std::string DescribeMember(size_t address, bool with_list) const;        // the response to Status or MemberList

  Site& site_;
  const SourceKind kind_;
  std::mt19937_64 random_;
  const std::unique_ptr<api::Credentials> credentials_;
  std::vector<std::unique_ptr<api::Services>> services_;  // of all its processes
  Installation machine_;
  std::unique_ptr<Installation> twin_;
  bool is_apart_ = false;
  uint64_t cluster_id_ = 0;  // of machine_
  const std::unique_ptr<SimulatedLoop> wire_;
  std::array<std::map<std::string, api::Method>, 2> methods_;  // and the twin's; empty: the process has no services yet
  std::vector<std::shared_ptr<Exchange>> running_;             // some have ended
  Faults faults_;
  uint64_t late_alarms_ = 0;
};

}  // namespace regent::sim
