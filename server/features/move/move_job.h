// Waiting, for a task on a Worker. Every wait ends with Cancelled when the member stops or the job is ended.
//
// Owner: that task.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "server/features/move/move_context.h"

namespace regent::server {

class MoveJob {
 public:
  static constexpr Duration kTimeout = std::chrono::seconds(5);
  static constexpr Duration kLongTimeout = std::chrono::hours(1);  // for what reads a whole store
  // While calls are held, clients wait for each answer.
  static Duration TimeoutIn(storage::MovePhase phase) {
    return phase == storage::MovePhase::kHolding ? Duration(std::chrono::seconds(1)) : kTimeout;
  }

  // `term`: as for MoveContext::Propose. The worker must be woken after each change of the move's rows and of `is_ended`.
  MoveJob(MoveContext& context, std::shared_ptr<Worker> worker, const std::atomic<bool>& is_ended, uint64_t term)
      : context_(context), worker_(std::move(worker)), is_ended_(is_ended), term_(term) {}

  MoveContext& context() const { return context_; }
  const std::shared_ptr<Worker>& worker() const { return worker_; }
  MonotonicTime Now() const { return context_.loop.Now(); }
  bool is_ended() const { return is_ended_.load(); }

  // From now on, all waits but that of Propose end with Aborted in any other state.
  void Expect(std::optional<storage::MoveState> state) { expected_ = state; }

  // DeadlineExceeded if it does not hold in time.
  absl::Status WaitUntil(absl::FunctionRef<bool()> holds, Duration timeout);
  void Sleep(Duration duration);
  absl::Status AwaitRevision(int64_t revision, Duration timeout);  // of the store
  absl::Status Propose(api::MoveRequest command);

  // Calls `start(i, done)` for each i below `count`, and waits for all results.
  template <typename Result, typename Start>
  absl::StatusOr<std::vector<absl::StatusOr<Result>>> AwaitAll(size_t count, Start start) {
    struct Results {
      std::vector<absl::StatusOr<Result>> all;
      std::atomic<size_t> arrived{0};
    };
    if (is_ended()) return absl::CancelledError("the member stops");
    const auto results = std::make_shared<Results>();
    results->all.resize(count);
    for (size_t i = 0; i < count; ++i) {
      start(i, api::Done<Result>([results, i, count, worker = worker_](absl::StatusOr<Result> result) {
              results->all[i] = std::move(result);
              if (++results->arrived == count) worker->Wake();
            }));
    }
    const absl::Status waited = WaitUntil([&] { return results->arrived == count; }, kLongTimeout);
    if (!waited.ok()) return waited;
    return std::move(results->all);
  }
  template <typename Result, typename Start>
  absl::StatusOr<Result> Await(Start start) {
    auto results = AwaitAll<Result>(1, [&start](size_t, api::Done<Result> done) { start(std::move(done)); });
    if (!results.ok()) return results.status();
    return std::move(results->front());
  }
  absl::Status AwaitStatus(absl::FunctionRef<void(api::StatusDone)> start);

  absl::StatusOr<ClusterStatus> ReadClusterStatus();

  // Waits a moment, as a new link needs it.
  absl::StatusOr<SourceMember> ChooseMember();
  // For a long call: a link without probes, which would take the member for hung. It has read linearizably.
  absl::StatusOr<SourceMember> ConnectApart(const SourceMember& member);
  // An error of the source names the member.
  template <typename Result>
  absl::StatusOr<Result> Ask(const SourceMember& member, SourceRequest<Result> request, Duration timeout = kTimeout) {
    absl::StatusOr<Result> result = Await<Result>([&](api::Done<Result> done) {
      member.link->Ask(member.index, std::move(request), Now() + timeout, std::move(done));
    });
    if (result.ok()) return result;
    return absl::Status(result.status().code(), member.url() + ": " + std::string(result.status().message()));
  }
  absl::StatusOr<int64_t> ReadRevision(const SourceMember& member, Duration timeout = kTimeout);  // linearizably

 private:
  MoveContext& context_;
  const std::shared_ptr<Worker> worker_;
  const std::atomic<bool>& is_ended_;
  const uint64_t term_;
  std::optional<storage::MoveState> expected_;
};

// The responses to one request on a stream. It holds a few MiB, and then lets the source wait.
class SourceResponses {
 public:
  SourceResponses(MoveJob& job, const SourceMember& member, const char* path, const std::string& request);
  ~SourceResponses() { stream_->OnDone(); }
  SourceResponses(const SourceResponses&) = delete;

  // nullopt: the stream has ended with success. DeadlineExceeded: nothing has arrived in time.
  absl::StatusOr<std::optional<std::string>> Next(Duration timeout);
  bool was_full() const { return inbox_->was_full.load(); }  // so the source may have a backlog

 private:
  struct Inbox {
    Mutex mutex;
    std::deque<std::string> messages ABSL_GUARDED_BY(mutex);
    std::optional<absl::Status> end ABSL_GUARDED_BY(mutex);
    std::atomic<size_t> bytes{0};
    std::atomic<bool> was_full{false};
  };

  MoveJob& job_;
  const std::string url_;
  const std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();
  std::unique_ptr<api::StreamHandler> stream_;
};

}  // namespace regent::server
