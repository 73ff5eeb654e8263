// Decides when a linearizable read may look at the state applied here.
//
// While `local` is set, a read runs at once, without any hop. `local` means that this node leads, that the cluster has
// no other member, and that an entry of this term is applied. Then no other node can commit anything, and every
// acknowledged write was applied here first, so the published view is the newest state.
//
// Otherwise, reads that gather share one read index from the core, wait until it is applied, and run on the threads
// that they came from (call_thread.h). A retry uses a fresh id, because an answer to the old request must not confirm
// reads that arrived after it.
//
// Owner: the raft loop, except for both Wait functions, local(), SetLocal and Close, which any thread may call.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "raft/output.h"
#include "server/base/runtime/call_thread.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/mailbox.h"
#include "server/base/runtime/metrics.h"
#include "server/core/replica/applier.h"

namespace regent::server {

class ReadGate {
 public:
  using Ready = absl::AnyInvocable<void(absl::Status)>;

  // `calls` runs reads whose threads cannot resume them. `ask` calls Core::ReadIndex and runs a turn of the core, on the
  // raft loop.
  ReadGate(Loop& loop, Loop& calls, Applier& applier, Metrics& metrics, Duration election_timeout,
           std::function<bool(raft::ReadId)> ask);

  bool local() const { return local_.load(std::memory_order_acquire); }
  void SetLocal(bool local) { local_.store(local, std::memory_order_release); }

  // Calls `ready` once, now or later: with OK when the state applied here is new enough for a read that begins now.
  // Errors: ErrTimeout at the deadline, ErrTooManyRequests, ErrStopped.
  void Wait(MonotonicTime deadline, Ready ready);
  // For lease renewals, which must wait neither for another thread nor, usually, for the apply loop. Like Wait, but OK comes
  // in a later task of the raft loop, behind the lease changes of all entries that are applied.
  enum class Until : uint8_t { kLeaderIsConfirmed, kApplied };
  void WaitOnRaftLoop(MonotonicTime deadline, Until until, Ready ready);
  void Close() { arrived_.Close(); }

  // The core's answers.
  void OnRead(raft::Read read);
  void OnReadFailed(raft::ReadId id);

  // Call it regularly and for a new leader: it checks deadlines, and repeats requests that failed or have no answer.
  void Tick();
  void FailAll(const absl::Status& status);

 private:
  struct Waiting {
    MonotonicTime deadline;
    Ready ready;
    std::shared_ptr<CallThread> from;  // null: a thread that cannot resume calls
    bool is_on_raft_loop = false;
    Until until = Until::kApplied;
  };
  struct Batch {
    MonotonicTime asked;
    std::vector<Waiting> reads;
  };

  void Add(Waiting waiting);
  void TakeArrived();
  void Ask(std::vector<Waiting> reads);
  void AskLater(std::vector<Waiting> reads);
  void FinishApplied();
  void Finish(std::vector<Waiting> reads, const absl::Status& status);
  void DropExpired(std::vector<Waiting>& reads);

  Loop& loop_;
  Loop& calls_;
  Applier& applier_;
  Metrics& metrics_;
  const Duration ask_again_;  // must exceed a few round trips, because a retry discards the earlier answer
  const std::function<bool(raft::ReadId)> ask_;
  std::atomic<bool> local_{false};
  Mailbox<Waiting> arrived_;

  std::vector<Waiting> unasked_;  // no leader is known, or the one that was asked is gone
  std::map<raft::ReadId, Batch> asked_;
  std::map<raft::Index, std::vector<Waiting>> unapplied_;  // by read index, which is not applied yet
  uint64_t last_id_ = 0;
};

}  // namespace regent::server
