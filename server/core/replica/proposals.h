// The callers that wait for the answer to their proposal, and their deadlines.
//
// A caller arrives here no later than the first batch of entries that the raft loop gives to the apply loop after the proposal,
// so it is always known before its answer. It gets exactly one. A caller whose deadline expires gets ErrTimeout, but the
// write may still happen.
//
// A client's write outlasts a change of leader, and takes effect at most once:
//   1. Its command is stamped with the term in which it is sent, and takes effect only in an entry of that term.
//   2. Terms never fall along the log. So once an entry of a later term is applied here, a write that still waits will
//      never take effect. It is returned to the raft loop, to be sent again under a new sequence.
// It fails with ErrLeaderChanged instead if a snapshot may have hidden its entry, or if there was no room to keep its command.
//
// Threads: Add, CountLeader and FailOverdue run on the raft loop, so that deadlines hold while the store hangs. All others run on the
// apply loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/service/backend.h"
#include "raft/types.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/mutex.h"
#include "server/core/replica/node_options.h"
#include "server/core/replica/request_metrics.h"

namespace regent::server {

struct Proposal {
  uint64_t sequence = 0;
  MonotonicTime deadline;
  size_t kind = 0;  // index of the alternative in WriteRequest
  MonotonicTime begun;
  api::Done<api::WriteResult> done;
  bool removes_this_member = false;
  std::optional<raft::Term> stamp = std::nullopt;  // as in the command; nullopt: it fails at a change of leader
  raft::Bytes kept = {};                           // the stamped command, once it is sent; empty: it is not sent again
  uint64_t leaders = 0;                            // the last result of CountLeader when it was added
  bool may_be_hidden = false;                      // by a snapshot, so only a refusal shows that it had no effect
};

class Proposals {
 public:
  // Receives writes that certainly never take effect as they were sent.
  using SendAgain = std::function<void(std::vector<Proposal>)>;

  Proposals(Loop& loop, const NodeOptions& options, Metrics& metrics, RequestMetrics& requests, SendAgain send_again)
      : loop_(loop), options_(options), metrics_(metrics), requests_(requests), send_again_(std::move(send_again)) {}

  void Add(std::vector<Proposal> proposals);
  // With the result of its entry, or with the leader's refusal.
  void Answer(uint64_t sequence, absl::StatusOr<api::WriteResult> result);
  // Removes the caller, for another component to answer. Null if it does not wait any more.
  api::Done<api::WriteResult> Take(uint64_t sequence);
  void FailOverdue();
  // Call the first at a change of leader, and the second with its result, behind the entries from before. It fails the earlier
  // proposals without a stamp. A removal of this member continues to wait, because the change may be its effect.
  uint64_t CountLeader();
  void OnLeaderChanged(uint64_t leaders);
  // After the answers of each turn. `applied`: the term of its last entry.
  void OnApplied(raft::Term applied);
  // A snapshot has replaced entries that were never applied here.
  void OnSkipped(raft::Term applied);
  void FailAll(const absl::Status& status);
  // Answers the proposals that remove this member. Its own log may never have their entries.
  void AnswerRemovals(const api::MembersResult& result);

 private:
  enum class End : uint8_t { kApplied, kFailed };

  api::Done<api::WriteResult> Conclude(Proposal& proposal, End end);
  void Fail(Proposal& proposal, const absl::Status& why) { Conclude(proposal, End::kFailed)(why); }
  std::optional<Proposal> Remove(uint64_t sequence);
  std::vector<Proposal> RemoveIf(absl::FunctionRef<bool(const Proposal&)> selects);
  void Return(std::vector<Proposal> proposals);

  Loop& loop_;
  const NodeOptions& options_;
  Metrics& metrics_;
  RequestMetrics& requests_;
  const SendAgain send_again_;
  raft::Term applied_;
  Mutex mutex_;
  absl::flat_hash_map<uint64_t, Proposal> waiting_ ABSL_GUARDED_BY(mutex_);  // by sequence
  // Time slot → sequences, some of them answered already.
  std::map<int64_t, std::vector<uint64_t>> deadlines_ ABSL_GUARDED_BY(mutex_);
  size_t kept_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t leaders_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace regent::server
