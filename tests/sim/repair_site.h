// A simulated machine of a self-healing cluster, which takes the steps of server/start/plan.h: it copies a store, asks for a
// new ID, runs, or is a spare.
#pragma once

#include <functional>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "tests/sim/machine.h"
#include "tests/sim/network.h"
#include "tests/sim/repair_run.h"
#include "tests/sim/spare_site.h"

namespace regent::sim {

class RepairSite {
 public:
  struct World {
    Scheduler& scheduler;
    Loop& loop;
    Network& network;
    std::mt19937_64& random;
    Truth& truth;
    Verdict& verdict;
    const Mutants& mutants;
    RepairCounters& counters;
    std::function<server::Node*()> any_node;  // null: none runs
    std::function<std::vector<raft::NodeId>()> all_ids;
    std::function<server::Node*(uint64_t id)> node_of;  // null: it does not run
    std::string standbys;                               // of the new cluster
  };

  RepairSite(World world, uint64_t founder, const std::vector<api::Member>& founders);
  RepairSite(World world, server::JoinRequest request);  // it joins when it is switched on
  ~RepairSite() { SwitchOff(); }

  void SwitchOn();
  void SwitchOff();
  // Both switch it off.
  void DamageStore();
  void LoseData();
  // The cluster has retired it. It keeps its data if the terms of a sound store conflict with it.
  void Return(const std::vector<raft::TermRun>& terms);
  // From now on, it may be told that it has data which contradicts the cluster's. `check` is called at that moment.
  void ExpectUniqueData(std::function<void()> check) { on_unique_data_ = std::move(check); }

  // What it reports from now on. Each of `on_role` is called when the node gets a copy or gives it up.
  struct Traits {
    std::function<server::Capacity()> capacity = [] { return server::Capacity(); };
    std::function<void(bool has_copy)> on_role = [](bool) {};
  };
  Traits& traits() { return traits_; }
  void BecomeSpare();
  bool is_spare() const { return spare_ != nullptr; }
  bool is_on() const { return is_on_; }
  // The node that answers its clients; null: none.
  server::Node* server() const { return is_spare() ? spare_->Choose() : node(); }

  server::Node* node() const { return machine_ == nullptr ? nullptr : machine_->node(); }
  Machine& machine() { return *machine_; }  // REQUIRES: it has data
  uint64_t id() const { return id_; }
  const server::JoinRequest& request() const { return request_; }

 private:
  void MakeMachine(MachineOptions options);
  void Boot();
  void CopyStore();
  void AskForNewId();
  void OnUniqueData();
  void RunAsSpare(const std::vector<api::Member>& members);
  // Runs the task later, unless the process has ended by then.
  void Later(Duration wait, std::function<void()> task);

  const World world_;
  server::JoinRequest request_;
  uint64_t id_ = 0;
  std::unique_ptr<Machine> machine_;  // null: it needs a new ID
  bool is_on_ = false;
  bool has_damaged_store_ = false;
  uint64_t process_ = 0;
  std::function<void()> on_unique_data_;
  Traits traits_;
  std::unique_ptr<SpareSite> spare_;
};

}  // namespace regent::sim
