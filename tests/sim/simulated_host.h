// What a simulated process gets from its machine (server/transport/peer/host.h). A key is 32 random letters in a file, and stands for its
// own digest.
#pragma once

#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "server/base/config/settings.h"
#include "server/transport/peer/host.h"
#include "storage/disk/files.h"
#include "tests/sim/peer_port.h"

namespace regent::sim {

class SimulatedHost final : public server::Host, private server::OwnKey, private server::Questions {
 public:
  struct Parts {
    Scheduler& scheduler;
    Wires& wires;
    Plug& plug;
    storage::Files& files;
    server::Settings settings;
    uint8_t command_format = 0;  // the newest that the program reads
    uint64_t seed = 0;
    std::function<Duration()> clock_offset = [] { return Duration(); };  // the wall clock minus the virtual time
  };

  explicit SimulatedHost(Parts parts) : parts_(std::move(parts)), random_(parts_.seed) {}

  // Nothing that the process does from now on reaches the network, and none of its loops runs another task.
  void Freeze();
  // Drops the tasks of all loops. Not on one of them.
  void KillLoops();
  // Expires at Freeze.
  std::weak_ptr<void> running() const { return running_; }
  std::shared_ptr<SimulatedLoop> NewSimulatedLoop(const std::string& name, LoopOptions options = {});

  server::OwnKey& key() override { return *this; }
  server::Questions& questions() override { return *this; }
  absl::StatusOr<std::unique_ptr<server::TcpTransport>> OpenTransport(server::TransportOptions options,
                                                                      server::Metrics& metrics) override;
  absl::StatusOr<std::unique_ptr<server::BroadcastSocket>> OpenBroadcasts(uint16_t port) override;
  absl::StatusOr<std::string> OwnAddress() override { return parts_.plug.address; }
  std::string AddressTowards(const std::string& /*other*/) override { return parts_.plug.address; }
  std::vector<server::CardAddress> CardAddresses() override { return {{parts_.plug.address, "eth0"}}; }
  std::map<std::string, std::string> LocalAddresses() override { return {{parts_.plug.address, "eth0"}}; }
  std::unique_ptr<server::StoppableLoop> NewLoop(const std::string& name) override;
  double UnixSeconds() override;

 private:
  absl::Status Ensure() override;
  std::string Read() override;
  absl::Status Restore(const std::string& private_key) override;
  absl::Status Remove() override;
  absl::StatusOr<std::string> Digest() override;

  void AskForMembers(api::Member node, std::chrono::milliseconds timeout_each, Loop& loop, MembersDone done) override;
  void AskToJoin(server::JoinTarget target, server::JoinRequest request, std::chrono::milliseconds timeout, Loop& loop,
                 server::JoinDone done) override;
  void AskForHistory(api::Member node, server::HistorySummary question, std::chrono::milliseconds timeout_each,
                     Loop& loop, HistorySummaryDone done) override;
  void AskForRoll(server::JoinTarget target, std::chrono::milliseconds timeout, Loop& loop, RollDone done) override;
  void Drain() override {}

  // Returns a function that passes its argument to `done` on `loop`, unless the process has ended.
  template <typename Answer>
  std::function<void(Answer)> OnLoop(Loop& loop, absl::AnyInvocable<void(Answer)> done);
  // Tries the URLs in order, until `serve` returns an answer at one of them.
  template <typename Answer>
  void AskInOrder(std::vector<std::string> urls, Duration timeout_each,
                  const std::function<std::optional<Answer>(PeerPort&)>& serve,
                  const std::function<void(std::optional<Answer>)>& done);

  const Parts parts_;
  std::mt19937_64 random_;
  std::shared_ptr<void> running_ = std::make_shared<bool>();
  std::vector<std::weak_ptr<SimulatedLoop>> loops_;
};

}  // namespace regent::sim
