// Runs the state machine: applies committed entries in turns and delivers the results.
//
// One turn does the following, in this order:
//   1. One StateMachine::Apply for the entries that have gathered, up to a limit: one batch in the store, one new view.
//   2. Events go to the watch hub and lease changes to the raft loop. Both are posted before any caller is answered, so
//      a client that creates a watch or renews a lease after its answer sees their effect.
//   3. The applied index is published.
//   4. The callers are answered, on this loop.
//
// Owner: the apply loop. All functions but Replace and HasTakenAll may be called from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "server/base/runtime/mailbox.h"
#include "server/core/replica/named_writes.h"
#include "server/core/replica/node_options.h"
#include "server/core/replica/proposals.h"
#include "server/core/replica/purger.h"
#include "server/core/replica/slow_requests.h"
#include "server/core/watch/watch_hub.h"

namespace regent::server {

class Applier {
 public:
  // On the raft loop, or on the apply loop where marked. The latter run before any caller is answered.
  struct Events {
    std::function<void(std::vector<storage::LeaseChange>)> on_leases;
    std::function<void()> on_alarms;                                              // apply loop
    std::function<void()> on_members;                                             // apply loop
    std::function<void(const std::vector<storage::Compaction>&)> on_compactions;  // apply loop
    // Callers whose requests were applied although they exceed the quota. They get ErrNoSpace once the alarm is active.
    std::function<void(std::vector<api::Done<api::WriteResult>>)> on_over_quota;
    Proposals::SendAgain on_not_applied;
    std::function<void()> on_applied;  // only while WantApplied(true)
    std::function<void()> on_taken;    // once after HasTakenAll returned false
  };

  Applier(const NodeSeams& seams, const NodeOptions& options, WatchHub& hub, Purger& purger, RequestMetrics& requests,
          SlowRequests& slow_requests, Events events);

  // `proposals`: everything proposed since the last call, not only the proposals of `entries`.
  void Apply(std::vector<raft::Entry> entries, std::vector<Proposal> proposals);
  void FailOverdue() { proposals_.FailOverdue(); }  // at once
  // Behind all earlier Apply calls, as in Proposals. Refuse: the proposal with this sequence was certainly not made.
  void Refuse(uint64_t sequence, absl::Status status);
  void OnLeaderChanged();
  void FailAll(absl::Status status);
  void AnswerRemovals(api::MembersResult result);

  // Continues with the store that a snapshot brought. On the apply loop, behind everything given to Apply before.
  void Replace(std::shared_ptr<storage::Engine> engine);

  // `task` runs on the apply loop once the index, or an entry of this or a later term, is applied.
  void WhenApplied(raft::Index index, Loop::Task task);
  // As NamedWrites::Find. From any thread.
  void FindWrite(api::WriteName name, api::Done<api::WriteResult> done);
  void WhenTermApplied(raft::Term term, Loop::Task task);

  raft::Index applied() const { return {applied_.load()}; }
  // View::logical_size after the last turn. From any thread.
  int64_t logical_bytes() const { return logical_bytes_.load(std::memory_order_relaxed); }
  // The cluster's command format after the last turn. From any thread.
  uint8_t command_format() const { return command_format_.load(std::memory_order_relaxed); }
  // While true, on_applied runs after every turn. The raft loop must read applied() again after setting it.
  void WantApplied(bool wanted) { applied_wanted_.store(wanted); }

  // True if the apply loop has taken everything given to Apply so far. If false, on_taken will run. For the raft loop.
  bool HasTakenAll();

 private:
  struct RefusedProposal {
    uint64_t sequence = 0;
    absl::Status status;
  };
  struct Work {
    std::vector<raft::Entry> entries;
    std::optional<RefusedProposal> refused = std::nullopt;
    Loop::Task then = nullptr;  // once all entries so far are applied
  };
  template <typename Number>
  struct Waiter {
    Number at;
    Loop::Task task;
  };

  void Add(Work work);
  void Behind(Loop::Task task);
  void Run();
  void ApplyGathered();
  void ApplyTurn(std::span<const raft::Entry> turn);
  void Answer(std::vector<storage::Answer> answers, bool over_quota);
  void RunWaiters();
  void UpdateMetrics(const storage::ApplyOutcome& outcome, Duration took);

  Loop& loop_;
  Loop& raft_loop_;
  storage::StateMachine& state_machine_;
  const NodeOptions& options_;
  Metrics& metrics_;
  RequestMetrics& requests_;
  SlowRequests& slow_requests_;
  WatchHub& hub_;
  Purger& purger_;
  const Events events_;

  Mailbox<Work> work_;
  std::atomic<uint64_t> applied_;
  std::atomic<int64_t> logical_bytes_;
  std::atomic<uint8_t> command_format_;
  std::atomic<bool> applied_wanted_{false};
  std::atomic<uint64_t> works_given_{0}, works_taken_{0};
  std::atomic<bool> taken_wanted_{false};

  Proposals proposals_;

  // Owned by the apply loop:
  std::vector<Work> taken_;
  std::vector<raft::Entry> turn_;
  std::vector<RefusedProposal> refused_;  // answered after turn_, so that a refusal does not split it
  NamedWrites named_writes_{options_.named_writes_bytes_max, applied_.load()};
  std::vector<Waiter<raft::Index>> index_waiters_;
  std::vector<Waiter<raft::Term>> term_waiters_;
};

}  // namespace regent::server
