// Automatic compaction: asks CompactionPlanner at its interval, and proposes the compaction that it returns. At most
// one compaction is in flight.
//
// Owner: the raft loop.
#pragma once

#include <functional>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "server/base/runtime/loop.h"
#include "server/core/replica/compaction_planner.h"
#include "storage/state/state_machine.h"

namespace regent::server {

class AutoCompactor {
 public:
  struct Events {
    std::function<bool()> leads;
    // Proposes a compaction. `done` runs once, on the raft loop.
    std::function<void(api::Revision at, absl::AnyInvocable<void(absl::Status)> done)> compact;
  };

  AutoCompactor(Loop& loop, const storage::StateMachine& state_machine, CompactionPolicy policy, Events events);

  void Start();
  void Stop() { stopped_ = true; }

 private:
  void LookLater();
  void Look();
  void Compact(api::Revision at);

  Loop& loop_;
  const storage::StateMachine& state_machine_;  // only its view is used
  const CompactionPolicy policy_;
  const Events events_;
  std::optional<CompactionPlanner> planner_;  // set by Start, unless automatic compaction is off
  bool stopped_ = false;
};

}  // namespace regent::server
