// One process of the server on a simulated machine, from its command line to its end. It runs the production start
// (server/startup/start), and then a member or a spare (server/app). It stands in for main.cc and server.cc, without clients' sockets.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "server/admin/control_endpoints.h"
#include "server/admin/witness_endpoints.h"
#include "server/app/member_calls.h"
#include "server/app/spare_calls.h"
#include "server/app/spare_runtime.h"
#include "server/startup/start/start_settings.h"
#include "server/startup/start/starter.h"
#include "server/startup/start/watched_files.h"
#include "tests/sim/disks.h"
#include "tests/sim/mutants.h"
#include "tests/sim/only_certificates.h"
#include "tests/sim/simulated_channel.h"
#include "tests/sim/simulated_host.h"

namespace regent::sim {

class Process;

// What all machines of a run share.
struct World {
  Scheduler& scheduler;
  Wires& wires;
  std::mt19937_64& random;
  const Mutants& mutants;
  std::function<Process*(const Plug&)> process_at = nullptr;  // for the calls of spares; null result: none runs
};

// How the processes of a machine differ from others.
struct Traits {
  uint8_t command_format = storage::NewestCommandFormat();  // the newest that the program reads
  bool has_different_data = false;                          // its hashes differ from those of the other members
  std::function<server::Capacity()> capacity = [] { return server::Capacity(); };
  std::function<void(server::NodeOptions&)> adjust = [](server::NodeOptions&) {};
  server::UpstreamLimits upstream;
  Duration clock_offset{0};  // the wall clock minus the virtual time. It may change while a process runs
  std::function<server::ArchiveOptions(SimulatedHost&)> archive = [](SimulatedHost&) {
    return server::ArchiveOptions();
  };
  std::function<server::MoveOptions(SimulatedHost&)> move = [](SimulatedHost&) { return server::MoveOptions(); };
  std::function<server::WitnessOptions(SimulatedHost&)> witness = [](SimulatedHost&) {
    return server::WitnessOptions();
  };
  std::function<server::FeatureOptions::Undo(SimulatedHost&)> undo = [](SimulatedHost&) {
    return server::FeatureOptions::Undo();
  };
  std::function<void(server::FeatureList&)> add_features = [](server::FeatureList&) {};
  // Called when the start has ended. May wrap the state machine.
  std::function<void(server::NodeStorage&)> on_started = [](server::NodeStorage&) {};
};

class Process final : public CalledMember {
 public:
  struct Parts {
    World& world;
    Plug& plug;
    std::shared_ptr<Disks> disks;
    const Traits& traits;
    // Called once. A start that fails ends with kFail, and a stop from outside with kGoOn. It must call Freeze.
    std::function<void(const server::Ending&)> on_exit;
  };

  // REQUIRES: the flags are valid.
  static server::ParsedFlags Parse(const std::vector<std::string>& arguments, const std::string& host_name,
                                   const std::string& address, storage::Files& files, server::StartedBy started_by,
                                   const Mutants& mutants);

  Process(Parts parts, server::Settings settings);
  ~Process() override;  // not in one of its own tasks

  // As SIGTERM.
  void Terminate();
  // From now on, the process has no effect on the network and runs no further task. The current one may still write to the disks.
  void Freeze() { host_->Freeze(); }
  // As if the store had met a wrong checksum.
  void FailRead();

  const server::Settings& settings() const { return settings_; }
  const server::NodeStorage* storage() const { return storage_.get(); }  // null: it is still starting
  server::Node* node() const { return member_ == nullptr ? nullptr : &member_->node(); }
  server::ArchiveControl& archive() const { return member_->features().archive(); }  // REQUIRES: node()
  api::Backend& backend() const { return member_->features().backend(); }  // likewise; it includes a live move
  bool is_spare() const { return spare_ != nullptr; }
  // Why the start waits; empty: it does not.
  std::string obstacle() const { return storage_ == nullptr ? starter_->obstacle().text : ""; }
  // The process whose node answers the calls of this one's clients; null: none.
  Process* Server();
  server::ConfigurationEpoch seen_history() const {
    return spare_calls_->forwarder().links().history().epoch;
  }  // REQUIRES: is_spare()
  std::weak_ptr<void> running() const { return host_->running(); }
  // An operator's request on the control socket. `done` runs only while the process does. REQUIRES: storage()
  void Command(const server::HttpRequest& request, std::function<void(const server::HttpResponse&)> done);
  void HangDisk(Duration time);  // that of the log; nothing happens to a spare
  enum class MemberLoop : uint8_t { kRaft, kLog, kApply, kWatch };
  SimulatedLoop& loop(MemberLoop which) { return *loops_[static_cast<size_t>(which)]; }  // REQUIRES: node()
  void RepairLoops();  // none is slow or hangs any more

  const api::Method* FindForClient(std::string_view path);                   // null: it takes no calls yet
  bool forwards() const { return metrics_.regent_forwarding.value() != 0; }  // as a member
  bool has_served();                                                         // it could, at some time
  bool has_relayed() const { return has_relayed_; }                          // a read of another node
  const api::Method* FindForNode(std::string_view key, std::string_view path) override;
  void BeforeEnd(std::function<void()> close) override { before_end_.push_back(std::move(close)); }

 private:
  server::StorageParts MakeStorageParts();
  void OnStarted(absl::StatusOr<std::unique_ptr<server::NodeStorage>> storage);
  absl::Status RunMember();
  void AddRoutes();
  void RunSpare();
  server::MemberLinks::Options MakeLinkOptions();
  server::Forwarder::Parts MakeForwarderParts();
  void OnEnd(const server::Ending& ending);
  void Stop(const server::Ending& ending);

  const Parts parts_;
  const server::Settings settings_;
  World& world_ = parts_.world;
  server::Metrics metrics_;
  const std::shared_ptr<SimulatedHost> host_;
  const std::shared_ptr<SimulatedLoop> main_ = host_->NewSimulatedLoop("main");
  std::vector<std::shared_ptr<SimulatedLoop>> loops_;
  const std::shared_ptr<server::WatchedFiles> files_;
  server::Lifetime lifetime_;
  std::unique_ptr<server::Starter> starter_;
  std::unique_ptr<server::NodeStorage> storage_;
  const std::shared_ptr<SimulatedLoop> forwarding_ = host_->NewSimulatedLoop("forwarding");
  server::Upstream upstream_{*forwarding_, parts_.traits.upstream};
  OnlyCertificates credentials_;
  std::unique_ptr<server::SpareCalls> spare_calls_;
  std::unique_ptr<server::SpareRuntime> spare_;
  std::unique_ptr<server::MemberRuntime> member_;
  std::unique_ptr<server::ControlEndpoints> control_;
  std::unique_ptr<server::WitnessEndpoints> witness_endpoints_;
  server::Routes routes_;
  std::unique_ptr<server::MemberCalls> member_calls_;
  std::vector<api::Method> for_clients_, for_nodes_;
  std::vector<std::function<void()>> before_end_;
  bool is_stopping_ = false, has_served_ = false, has_relayed_ = false;
};

}  // namespace regent::sim
