// Runs and throttles the scans that count what fills a member's store (usage_scan.h), so that they do not slow down
// clients. The running scans take steps in round-robin order, and a pause follows each step, so all scans together work
// for at most a quarter of the time. Unfinished scans end when the loop stops.
//
// Owner: the usage loop, the low-priority task queue that is passed to the constructor.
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
  static constexpr int kPause = 3;  // the pause after a step is this many times as long as the step

  // Receives the result. `work` is the total time of the scan's steps, without the pauses.
  using Done = absl::AnyInvocable<void(absl::StatusOr<StoreUsage> usage, Duration work)>;
  struct Job {
    std::optional<UsageScan> scan;  // nullopt: the scan has ended
    Done done;
    Duration work{0};
  };

  UsageScanner(const storage::StateMachine& store, Loop& loop) : store_(store), loop_(loop) {}

  // Starts a scan of the store as it is now. Keep the returned job: dropping it cancels the scan, and `done` is not
  // called.
  [[nodiscard]] std::shared_ptr<const Job> Start(const UsageQuery& query, Done done);

 private:
  void Step();

  const storage::StateMachine& store_;
  Loop& loop_;
  std::deque<std::weak_ptr<Job>> turns_;
  bool is_scheduled_ = false;
};

}  // namespace regent::server
