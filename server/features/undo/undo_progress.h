// The state that an undo job shares with the requests that poll it, and the job's ways to wait.
//
// A job is cancelled by Cancel, or when it has not been polled for kAbandonedAfter, as after a kill of the command.
//
// Threads: any. Only the job's worker waits.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/service/backend.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/worker.h"
#include "server/features/undo/undo_messages.h"
#include "storage/archive/bucket.h"

namespace regent::server {

class UndoProgress : public std::enable_shared_from_this<UndoProgress> {
 public:
  static constexpr std::chrono::seconds kAbandonedAfter{30};

  explicit UndoProgress(std::shared_ptr<Worker> worker) : worker_(std::move(worker)) {}

  UndoReport Poll();
  void Cancel();
  bool is_running();

  // For the job:
  MonotonicTime Now() const { return worker_->Now(); }
  void Show(std::string note);
  void Print(const std::string& lines);
  void SetPlanned(int64_t revision, UndoSpan span);       // as in UndoReport
  void SetBucket(std::weak_ptr<storage::Bucket> bucket);  // a later Cancel also ends its calls
  void End(const absl::Status& result);

  // These three return Cancelled if the job must end.
  absl::Status Check();
  absl::Status Pause(std::chrono::nanoseconds time);
  // Passes a callback to `call`, and returns what the callback receives: a Status or a StatusOr.
  template <typename Result, typename Call>
  Result Await(Call call) {
    if (absl::Status status = Check(); !status.ok()) return status;
    const auto slot = std::make_shared<std::optional<Result>>();
    call([self = shared_from_this(), slot](Result result) {
      {
        const MutexLock lock(self->mutex_);
        slot->emplace(std::move(result));
      }
      self->worker_->Wake();
    });
    for (;; worker_->Block(kAbandonedAfter)) {
      const MutexLock lock(mutex_);
      if (slot->has_value()) return std::move(**slot);
      if (!cancelled_.ok()) return cancelled_;
    }
  }

 private:
  const std::shared_ptr<Worker> worker_;
  Mutex mutex_;
  UndoReport report_ ABSL_GUARDED_BY(mutex_);
  std::weak_ptr<storage::Bucket> bucket_ ABSL_GUARDED_BY(mutex_);
  absl::Status cancelled_ ABSL_GUARDED_BY(mutex_);
  api::MonotonicTime polled_ ABSL_GUARDED_BY(mutex_) = Now();
};

}  // namespace regent::server
