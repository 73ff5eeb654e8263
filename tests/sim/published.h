// The incarnations that members have published (server/transport/peer/incarnations.h).
#pragma once

#include <algorithm>
#include <map>
#include <vector>

#include "tests/sim/healing_checker.h"
#include "tests/sim/truth.h"

namespace regent::sim {

class PublishedIncarnations {
 public:
  void Note(const storage::StateMachine& replay) {
    for (const api::Member& member : replay.Members()) {
      if (member.incarnation != 0) in_.emplace(member.id, replay.applied());
    }
  }
  // True if the member's incarnation is durable on all these members, so that a power loss cannot undo it.
  bool IsDurable(uint64_t id, const std::vector<HealingChecker::Member>& running) const {
    const auto published = in_.find(id);
    return published != in_.end() && std::all_of(running.begin(), running.end(), [&](const auto& member) {
             const absl::StatusOr<raft::Index> persisted = member.machine->state_machine().PersistedApplied();
             return persisted.ok() && *persisted >= published->second;
           });
  }

 private:
  std::map<uint64_t, raft::Index> in_;  // by member: in this entry or an earlier one
};

}  // namespace regent::sim
