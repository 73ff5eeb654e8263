// Paces the scans of a member. They take turns, and each step is followed by a pause, so all of them together work for at
// most a quarter of the time. They end with the loop.
//
// Owner: the usage loop.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "server/base/runtime/loop.h"
#include "server/features/usage/usage_scan.h"
#include "storage/state/state_machine.h"

namespace regent::server {

class UsageScanner {
 public:
  static constexpr int kPause = 3;  // times as long as a step took

  // `work` is the time of the scan's steps.
  using Done = absl::AnyInvocable<void(absl::StatusOr<StoreUsage> usage, Duration work)>;
  struct Job {
    std::optional<UsageScan> scan;  // nullopt: it has ended
    Done done;
    Duration work{0};
  };

  UsageScanner(const storage::StateMachine& store, Loop& loop) : store_(store), loop_(loop) {}

  // Counts the store as it is now. Dropping the job cancels it.
  [[nodiscard]] std::shared_ptr<const Job> Start(const UsageQuery& query, Done done);

 private:
  void Step();

  const storage::StateMachine& store_;
  Loop& loop_;
  std::deque<std::weak_ptr<Job>> turns_;
  bool is_scheduled_ = false;
};

}  // namespace regent::server
