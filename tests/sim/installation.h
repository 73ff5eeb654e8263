// A simulated machine with a whole data directory. It starts through the production code of server/start, and is restored
// through that of server/restore.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <random>
#include <string>

#include "server/start/node_storage.h"
#include "tests/sim/machine.h"
#include "tests/sim/network.h"

namespace regent::sim {

class Installation {
 public:
  struct World {
    Scheduler& scheduler;
    Network& network;
    std::mt19937_64& random;
    Verdict& verdict;
    const Mutants& mutants;
    server::AskMember ask_member;
  };

  Installation(World world, size_t number);
  ~Installation() { LosePower(); }

  // The flags of the next starts and restores.
  server::Settings& settings() { return settings_; }
  const std::string& name() const { return settings_.name; }
  const std::string& peer_url() const { return settings_.initial_advertise_peer_urls.front().text; }

  absl::Status Start();
  void LosePower();
  void Wipe();
  absl::Status Restore(const storage::MemoryDisk& backup);

  server::Node* node() { return node_.get(); }  // null: it does not run
  // While it runs:
  const server::NodeStorage& data() const { return *data_; }
  uint64_t id() const { return data_->facts.identity.node_id; }
  storage::MemoryDisk Backup();

 private:
  absl::StatusOr<std::shared_ptr<storage::Engine>> OpenEngine(const std::string& folder, uint64_t generation);
  server::NodeOptions MakeOptions();
  void Dial();

  const World world_;
  server::Settings settings_;
  server::Metrics metrics_;
  std::shared_ptr<testing::MemoryDisk> disk_ = std::make_shared<testing::MemoryDisk>();
  std::map<std::string, std::shared_ptr<storage::MemoryDisk>> stores_;  // by folder
  std::unique_ptr<server::NodeStorage> data_;
  std::array<std::unique_ptr<SimulatedLoop>, 5> loops_;
  std::unique_ptr<server::Node> node_;
};

}  // namespace regent::sim
