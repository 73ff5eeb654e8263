// The long tasks of a live move (an online migration from a running etcd or kine, the *source*) are written as
// sequential code on a Worker, a thread that may block. But Raft, the store and the source have asynchronous
// interfaces. A MoveJob turns their callbacks into blocking calls for one such task.
//
// Every wait ends with Cancelled when the member stops or the job is ended, for example because the member no longer
// leads.
//
// Owner: the task on the worker.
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
  static constexpr Duration kLongTimeout = std::chrono::hours(1);  // for calls that read a whole store
  // The timeout for a call to the source. It is short in kHolding, the phase in which Regent takes over from the
  // source, because all clients wait during that phase.
  static Duration TimeoutIn(storage::MovePhase phase) {
    return phase == storage::MovePhase::kHolding ? Duration(std::chrono::seconds(1)) : kTimeout;
  }

  // `is_ended` cancels the job. `term`: the only Raft term in which the job's proposals may take effect; 0: any term.
  // The caller must wake `worker` after each change of the move's replicated record, and of `is_ended`.
  MoveJob(MoveContext& context, std::shared_ptr<Worker> worker, const std::atomic<bool>& is_ended, uint64_t term)
      : context_(context), worker_(std::move(worker)), is_ended_(is_ended), term_(term) {}

  MoveContext& context() const { return context_; }
  const std::shared_ptr<Worker>& worker() const { return worker_; }
  MonotonicTime Now() const { return context_.loop.Now(); }
  bool is_ended() const { return is_ended_.load(); }

  // From now on, every wait except that of Propose ends with Aborted if the move is not in `state`. nullopt: any state.
  void Expect(std::optional<storage::MoveState> state) { expected_ = state; }

  // Waits until `holds` returns true, which is tested whenever the worker is woken. DeadlineExceeded after `timeout`.
  absl::Status WaitUntil(absl::FunctionRef<bool()> holds, Duration timeout);
  void Sleep(Duration duration);
  absl::Status AwaitRevision(int64_t revision, Duration timeout);  // until the local store has reached it
  absl::Status Propose(api::MoveRequest command);                  // waits until the command is applied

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
    absl::Status waited = WaitUntil([&] { return results->arrived == count; }, kLongTimeout);
    if (!waited.ok()) return waited;
    return std::move(results->all);
  }
  // Calls `start(done)`, and waits for the result that is passed to `done`.
  template <typename Result, typename Start>
  absl::StatusOr<Result> Await(Start start) {
    auto results = AwaitAll<Result>(1, [&start](size_t, api::Done<Result> done) { start(std::move(done)); });
    if (!results.ok()) return results.status();
    return std::move(results->front());
  }
  // Like Await, for an operation whose result is only a status.
  absl::Status AwaitStatus(absl::FunctionRef<void(api::StatusDone)> start);

  absl::StatusOr<ClusterStatus> ReadClusterStatus();

  // The member of the source that should get new calls. Retries for half a second, because a new link needs a moment.
  absl::StatusOr<SourceMember> ChooseMember();
  // Returns `member` with a separate link, which a linearizable read has tested. Use it for a long call, such as a
  // snapshot. The shared link's health probes would conclude that the busy member hangs, and abort the call; the
  // separate link sends no probes.
  absl::StatusOr<SourceMember> ConnectApart(const SourceMember& member);
  // Sends a request to a member of the source, and waits for the answer. An error message begins with the member's URL.
  template <typename Result>
  absl::StatusOr<Result> Ask(const SourceMember& member, SourceRequest<Result> request, Duration timeout = kTimeout) {
    absl::StatusOr<Result> result = Await<Result>([&](api::Done<Result> done) {
      member.link->Ask(member.index, std::move(request), Now() + timeout, std::move(done));
    });
    if (result.ok()) return result;
    return absl::Status(result.status().code(), member.url() + ": " + std::string(result.status().message()));
  }
  // Reads the source's current revision linearizably.
  absl::StatusOr<int64_t> ReadRevision(const SourceMember& member, Duration timeout = kTimeout);

 private:
  MoveContext& context_;
  const std::shared_ptr<Worker> worker_;
  const std::atomic<bool>& is_ended_;
  const uint64_t term_;
  std::optional<storage::MoveState> expected_;
};

// Opens a stream to the source, such as a watch or a snapshot, and reads its responses with blocking calls. It buffers
// a few MiB, and then applies back-pressure to the source.
class SourceResponses {
 public:
  // `path` is the gRPC method, and `request` the only message that is sent.
  SourceResponses(MoveJob& job, const SourceMember& member, const char* path, const std::string& request);
  ~SourceResponses() { stream_->OnDone(); }
  SourceResponses(const SourceResponses&) = delete;

  // The next response. nullopt: the stream has ended with success. DeadlineExceeded: nothing has arrived in time.
  absl::StatusOr<std::optional<std::string>> Next(Duration timeout);
  // Whether the buffer has ever been full. The source may then have a backlog.
  bool was_full() const { return inbox_->was_full.load(); }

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
