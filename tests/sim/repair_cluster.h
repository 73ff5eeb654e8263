// The machines and clients of repair_run.h, and the check that the cluster is whole.
#pragma once

#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/repair_site.h"
#include "tests/sim/user_client.h"

namespace regent::sim {

class RepairCluster {
 public:
  using Sites = std::vector<RepairSite*>;

  // `standbys`: the setting; empty: none.
  RepairCluster(uint64_t seed, size_t size, const Mutants& mutants, std::string standbys = "");

  void RunFor(Duration duration);
  // Switches everything on and heals the network. The cluster then has `patience`. `fault`: for the verdict.
  void AwaitWhole(const std::string& fault, Duration patience = std::chrono::seconds(60));
  // The machine stays off for good.
  void Discard(RepairSite& site);
  MonotonicTime now() const { return scheduler_.now(); }
  std::string Write(RepairSite& site);  // returns the key
  RepairSite& Add(
      server::JoinRequest request, const std::function<void(RepairSite&)>& prepare = [](RepairSite&) {});
  // Forgives the loss of the writes so far, after which members may apply other entries. Returns the newest revision.
  int64_t AcceptLoss();
  std::optional<server::ClusterStatus> StatusOf(RepairSite& site);

  // As of the last AwaitWhole, in random order.
  RepairSite& leader() { return *leader_; }
  const Sites& followers() const { return followers_; }  // the other voters
  const Sites& standbys() const { return standbys_; }
  const Sites& spares() const { return spares_; }
  const Sites& all() const { return all_; }

  Network& network() { return network_; }
  Loop& loop() { return *loop_; }
  Verdict& verdict() { return verdict_; }
  RepairCounters& counters() { return counters_; }
  uint64_t Draw(uint64_t choices) { return random_() % choices; }
  RepairResult result() const { return {verdict_.what(), scheduler_.trace_hash(), counters_}; }

 private:
  RepairSite::World MakeWorld();
  RepairSite* AnyRunning();
  void Act();
  void OnEnd(uint64_t id, server::Reaction reaction);
  std::string FindFlaw();
  void CheckWrites(const std::string& fault);

  std::mt19937_64 random_;
  const Mutants& mutants_;
  const std::string standbys_setting_;
  Scheduler scheduler_;
  Network network_;
  Verdict verdict_;
  Verdict history_;  // of the entries that the members apply
  Truth truth_{history_};
  RepairCounters counters_;
  const std::unique_ptr<SimulatedLoop> loop_ = scheduler_.NewLoop("clients");
  std::optional<UserClient> users_;
  std::set<std::string> acknowledged_;
  int64_t revision_ = 0;
  bool has_lost_writes_ = false;
  std::vector<std::unique_ptr<RepairSite>> owned_;
  Sites all_, followers_, standbys_, spares_;
  size_t discarded_members_ = 0;
  RepairSite* leader_ = nullptr;
};

}  // namespace regent::sim
