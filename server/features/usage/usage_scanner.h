// Runs and throttles the scans that count what fills a member's store, so that they do not slow down
// clients. The running scans take steps in round-robin order, and a pause follows each step, so all scans together work
// for at most a quarter of the time. Unfinished scans end when the loop stops.
//
// Owner: the usage loop, the low-priority task queue that is passed to the constructor.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "server/base/runtime/loop.h"
#include "server/features/usage/usage_counter.h"
#include "storage/engine/engine.h"
#include "storage/state/state_machine.h"

namespace regent::server {

// One scan that counts what fills a running store, for `regent usage` and the status. The scan proceeds in short steps,
// so that its caller can pause in between and clients are not delayed.
//
// The scan reads a snapshot of the rows (storage::View::Freeze), so writes, compactions and the installation of a Raft
// snapshot do not affect the result. Between two steps it holds no iterator, and so pins none of RocksDB's memtables.
//
// Owner: one loop (a queue of tasks that run one at a time).
class UsageScan {
 public:
  // The size of a step. Each row counts with the quota's fixed overhead for a version, so that small rows count, too.
  // Steps are short because a write may have to wait for the CPU core until a step ends.
  static constexpr size_t kStepBytes = 48 << 10;

  UsageScan(std::shared_ptr<const storage::Rows> rows, const UsageQuery& query);

  // Reads about `bytes` (at least 1). Returns nullopt if rows remain. The last step returns the result, and no further
  // step may follow. Errors: DataLoss if a row cannot be read. That does not end the process, because a visitor of the
  // status page must not be able to stop a node.
  std::optional<absl::StatusOr<StoreUsage>> Step(size_t bytes = kStepBytes);

  uint64_t keys() const { return counter_.keys(); }  // the live keys counted so far

 private:
  // A range of rows; `end` is exclusive.
  struct Span {
    std::string from;
    std::string end;
  };

  const std::shared_ptr<const storage::Rows> rows_;
  std::deque<Span> unread_;
  UsageCounter counter_;
};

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
