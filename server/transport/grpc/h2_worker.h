// A thread of the HTTP/2 engine with its connections.
//
// The state of the connections is accessed only in *turns*, under one lock. The thread repeats these steps:
//   1. Wait for the sockets.
//   2. In a turn, read received data.
//   3. Without the lock, run handlers, and resume calls that had to wait (call_thread.h).
//   4. In a turn, take the responses and send them, once per connection.
//
// Other threads post responses to the outbox. When the posting thread's task ends (see after_task.h), it runs a turn
// itself, unless another turn is running. So a response needs no wake-up, and a task that answers many calls sends once
// per connection. If a turn was running, the worker's thread checks the outbox again before it sleeps. Handlers run
// only on the worker's thread.
#pragma once

#include <sys/epoll.h>

#include <atomic>
#include <memory>
#include <span>
#include <thread>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "server/base/runtime/after_task.h"
#include "server/base/runtime/call_thread.h"
#include "server/base/runtime/mutex.h"
#include "server/transport/grpc/h2_connection.h"

namespace regent::server {

class H2Worker final : public CallOutbox,
                       public CallThread,
                       public Deferred,
                       public std::enable_shared_from_this<H2Worker> {
 public:
  // Both arguments must outlive Join.
  H2Worker(const RpcEngine::Options& options, MethodTable& methods);
  ~H2Worker() override;

  void Start();
  void AddConnection(ClientConnection connection);
  void Post(CallOutput outgoing) override;
  void RunDeferred() override;  // runs a turn on a thread that has posted
  void Resume(Loop::Task task) override;

  // Refuses new calls. Running calls may continue until `deadline`; then they are cancelled and the thread ends.
  void BeginShutdown(MonotonicTime deadline);
  void Join();

 private:
  enum class Phase : uint8_t { kServing, kDraining, kEnded };

  void Run();
  void Read(std::span<const epoll_event> ready, MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  void Deliver() ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  void Flush() ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  void Adopt() ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  void TickAll(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  void CloseStalledReaders() ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  void AdvanceShutdown(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  bool RunEvents();
  void RunResumed();
  void DropResumed();
  bool HasWork();
  int TimeoutMilliseconds(MonotonicTime now);
  void Wake();

  const RpcEngine::Options& options_;
  MethodTable& methods_;
  const std::shared_ptr<ResponseMemory> memory_;         // calls may post after the options are gone
  const std::shared_ptr<RequestMemory> request_memory_;  // likewise for their claims
  const OwnedFd epoll_;
  const OwnedFd wake_;
  std::atomic<bool> sleeping_{false};

  Mutex outbox_mutex_;  // lock order: turn_ before outbox_mutex_
  std::vector<CallOutput> outbox_ ABSL_GUARDED_BY(outbox_mutex_);
  std::vector<ClientConnection> arrived_ ABSL_GUARDED_BY(outbox_mutex_);
  std::vector<Loop::Task> resumed_ ABSL_GUARDED_BY(outbox_mutex_);
  bool ended_ ABSL_GUARDED_BY(outbox_mutex_) = false;  // Resume drops its tasks
  std::atomic<bool> has_posts_{false};
  std::atomic<int64_t> shutdown_deadline_{0};  // steady clock, in its ticks; 0: no shutdown

  Mutex turn_;
  std::unordered_map<uint64_t, std::unique_ptr<H2Connection>> connections_ ABSL_GUARDED_BY(turn_);
  std::unordered_set<H2Connection*> dirty_ ABSL_GUARDED_BY(turn_);  // may have data to send
  std::unordered_set<uint64_t> unread_ ABSL_GUARDED_BY(turn_);      // had more data than one turn reads
  std::vector<CallEvent> events_ ABSL_GUARDED_BY(turn_);            // waiting to be run
  std::vector<CallOutput> taken_ ABSL_GUARDED_BY(turn_);
  uint64_t last_connection_ ABSL_GUARDED_BY(turn_) = 0;
  Phase phase_ ABSL_GUARDED_BY(turn_) = Phase::kServing;

  MonotonicTime next_tick_;  // used only by the thread
  uint64_t ticks_ = 0;       // likewise
  std::thread thread_;
};

}  // namespace regent::server
