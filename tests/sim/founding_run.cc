#include "tests/sim/founding_run.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/base/config/healing_defaults.h"
#include "server/base/config/join_address.h"
#include "server/startup/start/cluster_file.h"
#include "tests/sim/site.h"

namespace regent::sim {
namespace {

class Founding {
 public:
  Founding(uint64_t seed, const Mutants& mutants) : reinstalls_early_(seed % 2 == 0), site_(seed, mutants) {
    site_.on_started = [this](Installation& machine, const server::NodeStorage& storage) {
      OnStarted(machine, storage);
    };
    server::ClusterFile file{.name = "shop-17", .settings = {{"archive-keep", "7d"}}, .secret = "0123456789abcdef"};
    for (uint64_t count = seed % 5 == 0 ? 4 : 3; count > 0; --count) {
      machines_.push_back(&site_.Add());
      file.nodes.push_back({.host = machines_.back()->plug().address, .port = server::kDefaultPeerPort});
    }
    for (Installation* machine : machines_)
      machine->flags()["join"] = server::PackClusterFile(server::FormatClusterFile(file));
  }

  FoundingResult Run() {
    Found();
    if (!site_.verdict().broken()) ReinstallOne();
    if (!site_.verdict().broken()) ReinstallAllButOne();
    return Result();
  }

  FoundingResult RunWithLateFounder(uint64_t calls) {
    MakeFounderLate(calls);
    AwaitCluster("the late disk of the first machine");
    return Result();
  }

 private:
  using Seconds = std::chrono::seconds;
  using Milliseconds = std::chrono::milliseconds;

  FoundingResult Result() {
    counters_.clusters = clusters_.size();
    counters_.further_clusters = clusters_.empty() ? 0 : clusters_.size() - 1;
    counters_.writes = site_.clients().counters().writes;
    return {.broken = site_.verdict().what(), .trace_hash = site_.trace_hash(), .counters = counters_};
  }

  void OnStarted(Installation& machine, const server::NodeStorage& storage) {
    const uint64_t cluster = storage.is_spare ? storage.member_file.value_or(server::MemberFile()).cluster_id
                                              : storage.facts.identity.cluster_id;
    for (const auto& [name, other] : cluster_of_) {
      if (other != cluster)
        site_.verdict().Broken(absl::StrCat(machine.name(), " starts in a second cluster beside that of ", name));
    }
    cluster_of_[machine.name()] = cluster;
    clusters_.insert(cluster);
  }

  // An early reinstall may destroy the only copy, and a new cluster is then right. So those seeds begin without clients.
  void Found() {
    site_.clients().SetPaused(reinstalls_early_);
    if (reinstalls_early_) site_.ExpectHistories();
    if (!reinstalls_early_ && site_.OneIn(2)) MakeFounderLate(1 + site_.Draw(kCallsOfFounding));
    for (uint64_t step = 0; step < 40 && !site_.verdict().broken(); ++step) {
      site_.BeginStep(step);
      InjectFault();
      site_.RunFor(Milliseconds(site_.Draw(site_.OneIn(3) ? 6000 : 1000)));
    }
    site_.wires().Heal();
    for (Installation* machine : machines_) {
      machine->FailPowerAfter(0, Seconds(0));
      Mount(*machine);
      machine->SwitchOn();
    }
    if (reinstalls_early_ && !site_.Await([this] { return site_.FindFlaw(); }, Seconds(60)).empty() &&
        HasLostQuorum()) {
      ++counters_.stuck_sites;
      for (Installation* machine : machines_) Reinstall(*machine);
    }
    site_.clients().SetPaused(false);
    AwaitCluster("the founding");
  }

  // The first machine loses its power at that call to a disk, and mounts its data disk late when the power returns.
  void MakeFounderLate(uint64_t calls) {
    Installation& founder = *machines_[0];
    founder.FailPowerAfter(calls, Seconds(1));
    for (Installation* machine : machines_) machine->SwitchOn();
    for (int waited = 0; founder.is_on() && waited < 100; ++waited) site_.RunFor(Milliseconds(200));
    ++counters_.power_losses;
    counters_.late_founders_that_ran += cluster_of_.count(founder.name());
    Unmount(founder);
    founder.SwitchOn();
    site_.RunFor(Seconds(10));
    // It may have created the cluster on the disk below the mount point. The mount must not hide the only voter's data.
    if (founder.node() != nullptr) AwaitCluster("the founding without a data disk");
    Mount(founder);
  }

  // Whether some machine belongs to a cluster that has no quorum. Only an operator can help then.
  bool HasLostQuorum() {
    const auto has_cluster = [](Installation* one) {
      return one->Look().member_file.value_or(std::nullopt).has_value();
    };
    const auto has_quorum = [this](Installation* one) {
      return site_.StatusOf(*one).value_or(server::ClusterStatus()).quorum;
    };
    return std::ranges::any_of(machines_, has_cluster) && std::ranges::none_of(machines_, has_quorum);
  }

  void InjectFault() {
    Installation& machine = Any();
    const uint64_t fault = site_.Draw(16);
    if (fault < 3) {
      ++counters_.power_losses;
      machine.FailPowerAfter(1 + site_.Draw(80), Milliseconds(site_.Draw(3000)));
    } else if (fault == 3) {
      ++counters_.power_losses;
      return machine.SwitchOff();
    } else if (fault == 4) {
      site_.wires().Cut(machine.plug(), Any().plug());
    } else if (fault < 7) {
      site_.wires().Heal();
    } else if (fault < 9 && reinstalls_early_) {
      Reinstall(machine);
    } else if (fault == 9 && cluster_of_.size() == 1 && cluster_of_.contains(machine.name()) &&
               machine.node() != nullptr && machine.node()->ready()) {
      Unmount(machine);
    } else if (fault == 10) {
      Mount(machine);
    }
    machine.SwitchOn();
  }

  void ReinstallOne() {
    site_.BeginStep(100);
    Reinstall(site_.OneIn(2) ? *machines_[0] : Any());
    AwaitCluster("the reinstall of one machine");
  }

  void ReinstallAllButOne() {
    site_.BeginStep(101);
    site_.clients().SetPaused(true);
    site_.RunFor(Seconds(5));
    Installation& last = Any();
    for (Installation* machine : machines_) machine->SwitchOff();
    for (Installation* machine : machines_) {
      if (machine == &last) continue;
      Reinstall(*machine);
      machine->SwitchOn();
    }
    site_.RunFor(Seconds(30));
    for (Installation* machine : machines_) {
      const std::string obstacle = machine->process() == nullptr ? "" : machine->process()->obstacle();
      if (machine != &last && !absl::StrContains(obstacle, "waits for " + last.plug().address + " (no answer), to"))
        site_.verdict().Broken(machine->name() + " does not name the machine that it waits for: " + obstacle);
    }
    last.SwitchOn();
    site_.RunFor(Seconds(20));
    site_.ExpectHistories();
    if (!site_.Command(last, "/recover?yes", Seconds(20)).has_value())
      site_.verdict().Broken("the last machine cannot recover");
    site_.clients().SetPaused(false);
    AwaitCluster("the reinstall of all but one machine");
  }

  void AwaitCluster(const std::string& fault) {
    site_.AwaitWhole(fault, Seconds(700));  // an interrupted join may hold its place for ten minutes
    if (site_.verdict().broken()) return;
    const storage::ClusterSettings settings = site_.leader().node()->directory().view()->settings;
    if (settings.name != "shop-17" || settings.archive.keep_seconds != int64_t{7} * 24 * 3600)
      site_.verdict().Broken("after " + fault + ", the cluster lacks the settings of the file");
  }

  void Reinstall(Installation& machine) {
    ++counters_.reinstalls;
    Mount(machine);
    site_.Destroy(machine, [&machine] {
      machine.Erase(Disks::Which::kData);
      machine.Erase(Disks::Which::kSystem);
    });
    cluster_of_.erase(machine.name());
  }

  void Unmount(Installation& machine) {
    if (!unmounted_.insert(machine.name()).second) return;
    ++counters_.late_mounts;
    machine.UnmountData();
    site_.lives().OnChanged(machine);
  }
  void Mount(Installation& machine) {
    if (unmounted_.erase(machine.name()) > 0) machine.MountData();
  }
  Installation& Any() { return *machines_[site_.Draw(machines_.size())]; }

  const bool reinstalls_early_;
  FoundingCounters counters_;
  std::map<std::string, uint64_t>
      cluster_of_;  // by machine: the cluster in which it has started since it was installed
  std::set<uint64_t> clusters_;
  std::set<std::string> unmounted_;
  Site site_;
  Site::Machines machines_;  // in the order of the file
};

}  // namespace

FoundingResult RunFounding(uint64_t seed, const Mutants& mutants) { return Founding(seed, mutants).Run(); }
FoundingResult RunFoundingWithLateDisk(uint64_t calls) { return Founding(1, {}).RunWithLateFounder(calls); }

}  // namespace regent::sim
