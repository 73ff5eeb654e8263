// Keeps the wanted number of *copies* (replicas) of the data when machines fail or return. To add a copy, the leader
// turns a *spare*, a node without data, into a *standby*, a member without a vote (a Raft learner). To drop a copy, it
// turns a standby into a spare.
//
// A pure function (server/healing/placement/placement.h) chooses the change. This class only decides when to propose
// it. Both of these rules must hold:
//
//   1. Self-healing is on, the versions of all members support spares, the cluster has a quorum and a stable leader,
//      and no other change of the members is in progress.
//   2. This leader has added fewer than 5 copies in the last 10 minutes. This rate limit keeps a flapping machine from
//      making the cluster copy all the time; a surplus copy then stays for a while. The limit does not apply while a
//      copy is missing.
//
// Owner: the raft loop.
#pragma once

#include <deque>
#include <functional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "server/core/replica/node_options.h"
#include "server/healing/placement/placement.h"

namespace regent::server {

class CopyController {
 public:
  struct Environment {
    std::function<bool()> leads;                    // whether this member acts as the leader
    std::function<PlacementView()> view;            // the current state of the members and the spares
    std::function<std::string()> obstacle;          // the condition of rule 1 that does not hold; empty: none
    std::function<std::string(raft::NodeId)> name;  // a node's name, for messages
    std::function<void(const CopyChoice&, absl::AnyInvocable<void(absl::Status)> done)> propose;
  };
  struct Plan {
    CopyChoice choice;
    std::string why;         // the change and its reason, for operators; empty: no change is wanted
    std::string blocked_by;  // why the change has to wait; empty: the change comes next
  };

  CopyController(Loop& loop, const NodeOptions& options, Environment environment)
      : loop_(loop), options_(options), environment_(std::move(environment)) {}

  // Call it at every heartbeat interval. On the leader, it makes a plan once a second, and proposes the change unless
  // it is blocked.
  void Tick();
  // The next change for `view`. Has no side effects, so the status uses it, too.
  Plan MakePlan(const PlacementView& view) const;

 private:
  Loop& loop_;
  const NodeOptions& options_;
  const Environment environment_;
  MonotonicTime next_;                   // when to make the next plan
  std::deque<MonotonicTime> copied_at_;  // when the last copies were added, oldest first
};

}  // namespace regent::server
