// Compares what the members of a cluster that heals itself do and say with what the simulator knows about the machines.
//
//   * Every change that a controller proposes is joint. Its new voters have run for long enough. A majority of the old
//     voters runs, and so does a majority of the new ones. More than half of the new ones are old ones that run. A
//     failure does not lower the number of voters.
//   * There are at most 5 optimisations in 10 minutes.
//   * No member claims that the cluster is highly available when the failure of one more voter would stop it.
//   * Long after the last fault, all voters run.
//   * A member that wakes up from a long sleep does not take the others for lost.
//
// The checker also is the operator of such a cluster: it turns healing on, and drains members.
//
// A machine that failed less than 3 election timeouts ago may not have been missed yet.
#pragma once

#include <cstdint>
#include <map>
#include <random>
#include <set>
#include <utility>
#include <vector>

#include "raft/message.h"
#include "server/healing/health/cluster_status.h"
#include "tests/sim/machine.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/truth.h"

namespace regent::sim {

struct HealingCounters {
  uint64_t statuses = 0, highly_available = 0, voter_changes = 0, lost_voters_replaced = 0, drains = 0;
};

class HealingChecker {
 public:
  struct Member {
    uint64_t id;
    Machine* machine;  // runs
  };

  HealingChecker(Scheduler& scheduler, uint64_t seed, const Truth& truth, Verdict& verdict, HealingCounters& counters)
      : scheduler_(scheduler), random_(seed), truth_(truth), verdict_(verdict), counters_(counters) {}

  // Call these when a machine begins to run, stops, or pauses.
  void OnUp(uint64_t id);
  void OnDown(uint64_t id);
  void OnPause(uint64_t id, Duration duration);

  void OnSend(const raft::Message& message);
  // Call it every second: asks the members for their status, and sometimes acts as the operator.
  void Act(const std::vector<Member>& running);
  // Call it 25 seconds after the last fault. `running`: all members that run.
  void Finish(const std::vector<Member>& running);

 private:
  struct Presence {
    bool up = false;
    MonotonicTime since;                      // of the newest change
    Duration absence{Duration::max()};        // before it came up
    MonotonicTime paused_from, paused_until;  // the newest pause
  };
  using Nodes = std::vector<raft::NodeId>;

  // False if the machine has been down or paused for so long that the others must have noticed.
  bool MayRun(uint64_t id) const;
  bool HasRunForLong(uint64_t id, uint64_t leader) const;  // as far as the leader can know
  size_t CountRunning(const Nodes& nodes) const;
  void OnStatus(uint64_t observer, const server::ClusterStatus& status);
  void CheckHealed(const std::vector<Member>& running);
  void CheckSleeper(const Member& sleeper, const std::vector<Member>& running);
  void CheckChange(uint64_t leader, const raft::Configuration& configuration, const api::VotersRequest& change);

  Scheduler& scheduler_;
  std::mt19937_64 random_;
  const Truth& truth_;
  Verdict& verdict_;
  HealingCounters& counters_;
  std::map<uint64_t, Presence> machines_;
  std::set<std::pair<raft::Term, raft::Index>> checked_;  // entries with changes
  std::vector<MonotonicTime> optimisations_;
  std::string plan_;  // of the leader, for the message about a change that does not come
};

}  // namespace regent::sim
