// Keeps the wanted number of copies: the leader turns spares into standbys and back. The choice is a pure function
// (server/healing/placement/placement.h). This class only decides when to carry it out:
//
//   1. Healing is on, all members know spares, the cluster has a quorum, and no change of the members is in progress.
//   2. A copy is missing, or this leader has made fewer than 5 copies in the last 10 minutes. So a machine that comes and
//      goes does not keep the cluster copying: the surplus stays for a while.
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
    std::function<bool()> leads;
    std::function<PlacementView()> view;
    std::function<std::string()> obstacle;  // the condition of rule 1 that does not hold; empty: none
    std::function<std::string(raft::NodeId)> name;
    std::function<void(const CopyChoice&, absl::AnyInvocable<void(absl::Status)> done)> propose;
  };
  struct Plan {
    CopyChoice choice;
    std::string why;         // empty: no change is wanted
    std::string blocked_by;  // empty: the change comes next
  };

  CopyController(Loop& loop, const NodeOptions& options, Environment environment)
      : loop_(loop), options_(options), environment_(std::move(environment)) {}

  // Call it at every heartbeat interval.
  void Tick();
  Plan MakePlan(const PlacementView& view) const;

 private:
  Loop& loop_;
  const NodeOptions& options_;
  const Environment environment_;
  MonotonicTime next_;
  std::deque<MonotonicTime> copied_at_;  // the last copies, oldest first
};

}  // namespace regent::server
