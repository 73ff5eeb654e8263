// A simulated operator that keeps changing the members with etcd's API calls. It adds a learner and promotes it when it
// has caught up, or sometimes removes it. It also removes voters if there are enough, and replaces members whose disk
// is lost.
//
// It makes one change at a time, and first reads the member list linearizably. The list also shows the effect of a call
// that was not answered.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <random>
#include <set>
#include <vector>

#include "server/app/node.h"
#include "tests/sim/join_client.h"
#include "tests/sim/scheduler.h"

namespace regent::sim {

struct MembershipCounters {
  uint64_t adds = 0, promotions = 0, promotions_refused = 0, removals = 0, changes_failed = 0, disks_lost = 0;
  JoinCounters joins;
};

class MembershipClient {
 public:
  struct Events {                             // called on the loop
    std::function<server::Node*()> any_node;  // a running node; null: none
    // The member is new in the list. Start it with that list.
    std::function<void(uint64_t id, const std::vector<api::Member>& list)> on_new;
    std::function<void(uint64_t id)> on_gone;    // no longer in the list
    std::function<void(std::string)> on_broken;  // a guarantee
  };

  // `first`: the initial members of the cluster. `heals`: the cluster chooses its voters itself; the operator only adds
  // and removes members, and often leaves a lost one for the cluster to replace. Then its members have keys, and new ones
  // join with tokens.
  MembershipClient(Loop& loop, uint64_t seed, const std::vector<api::Member>& first, Events events,
                   MembershipCounters& counters, bool heals = false);

  // Starts the next step, unless one is in progress.
  void Act();
  // The member will never return and is removed before any other change. False: the remaining members might have no
  // quorum, or a change is in progress.
  bool Lose(uint64_t id);
  // Abandons the current step; the node that was asked may be gone.
  void GiveUp() { ++epoch_, busy_ = false; }
  // One member continues alone. No other may be lost until the client has read the new member list.
  void OnRecovery() { GiveUp(), unknown_ = true; }

 private:
  void Reconcile(const std::vector<api::Member>& list);
  void Choose(const std::vector<api::Member>& list);
  void ChooseWhileHealing(const std::vector<api::Member>& list, const std::vector<uint64_t>& learners);
  void Propose(api::WriteRequest request, uint64_t* counter);
  void Add(const std::vector<api::Member>& list);
  server::Loop::Task EndStep();

  Loop& loop_;
  std::mt19937_64 random_;
  const size_t size_;
  const Events events_;
  MembershipCounters& counters_;
  const bool heals_;
  std::set<uint64_t> known_;
  size_t voters_;  // according to the last list
  std::optional<uint64_t> lost_;
  bool busy_ = false;
  bool unknown_ = false;  // the outcome of the last change is unknown
  uint64_t epoch_ = 0;
  MonotonicTime busy_since_;
  server::MonotonicTime idle_until_;  // otherwise a lost member is removed before a machine can take over its name
  uint64_t addresses_ = 0;
  JoinClient joins_;
};

}  // namespace regent::sim
