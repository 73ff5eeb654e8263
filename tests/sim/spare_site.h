// A simulated spare: it reports to the members that it knows, and chooses one for its clients as server/spare/forwarder.h does.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "tests/sim/network.h"

namespace regent::sim {

class SpareSite {
 public:
  struct World {
    server::Loop& loop;
    Network& network;
    std::function<server::Node*(uint64_t id)> node_of;
    std::function<server::Capacity()> capacity;
    std::function<void()> on_called;  // it should ask the cluster for its role
  };

  SpareSite(World world, uint64_t id, server::JoinRequest self, const std::vector<api::Member>& members);

  void Start(uint64_t process);
  void Stop() { running_ = nullptr; }
  server::Node* Choose();  // null: no member responds

 private:
  struct Link {
    std::string zone;
    server::MonotonicTime heard, served;
  };

  void Report();
  void OnAnswer(uint64_t member, const server::SpareAnswer& answer);
  server::Node* Reach(uint64_t member) const;

  const World world_;
  const uint64_t id_;
  const server::JoinRequest self_;
  std::map<uint64_t, Link> links_;
  uint64_t chosen_ = 0;
  server::MonotonicTime answered_;
  std::shared_ptr<uint64_t> running_;  // the number of the process
};

}  // namespace regent::sim
