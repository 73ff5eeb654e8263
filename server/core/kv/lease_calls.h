// The calls about leases that need the leader: renewals, remaining times and the list of leases. The leader answers them
// from its LeaseKeeper, for its own clients and for other members. A member that does not lead asks the leader, with one
// note per attempt. If the leader changes, the call of a client is repeated until the request timeout. A note that is lost
// otherwise is not repeated.
//
// Leases expire on the raft loop, so a renewal stays on it, too, and a long apply cannot let a renewed lease expire:
//   1. The lease gets its full TTL when the renewal reaches the leader.
//   2. A majority confirms the leader, as for a read.
//   3. The leader answers. It waits for the apply loop only if the answer depends on it: the lease is unknown, so its grant may be
//      unapplied; an unapplied entry may revoke it; it has a checkpoint (lease_keeper.h); or a live move has frozen the leases.
//
// Threads: KeepAlive, TimeToLive and List from any thread. All others on the raft loop.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "api/service/backend.h"
#include "server/core/kv/leader_questions.h"
#include "server/core/kv/lease_keeper.h"
#include "server/core/kv/pending_revocations.h"
#include "server/core/replica/proposer.h"

namespace regent::server {

class LeaseCalls {
 public:
  LeaseCalls(Replica& replica, Proposer& proposer);

  void KeepAlive(api::LeaseId id, api::Done<api::LeaseKeepAliveResult> done);
  void TimeToLive(api::LeaseId id, bool keys, api::Done<api::LeaseTimeToLiveResult> done);
  void List(api::Done<api::LeaseLeasesResult> done);

  // Takes the notes about leases and ignores all others.
  void OnNote(raft::NodeId from, PeerNote& note);
  void Tick(uint64_t leases_max);  // for which all members have memory
  // Raises the TTL to the minimum. Fails if no further lease may be granted. From any thread.
  absl::Status AdmitGrant(api::LeaseGrantRequest& grant) const;
  // Proposes an admitted grant whose client has chosen no id. From any thread.
  void GrantWithNewId(api::LeaseGrantRequest grant, api::WriteName name, MonotonicTime deadline,
                      api::Done<api::WriteResult> done);
  void OnLeaderChanged();
  // Repeats the calls that have met a change of leader.
  void Repeat();
  // Fails the calls that wait. REQUIRES: Replica::stopping.
  void Stop();

  // On the apply loop. A live move can keep the store from changing by itself.
  void ReviewMove();
  bool are_frozen() const { return are_frozen_.load(); }  // from any thread

  LeaseKeeper& keeper() { return keeper_; }

 private:
  template <typename Result>
  using Attempt = std::function<void(MonotonicTime deadline, api::Done<Result>)>;
  template <typename Result>
  void Persist(MonotonicTime deadline, Attempt<Result> attempt, api::Done<Result> done);
  void TryKeepAlive(api::LeaseId id, MonotonicTime deadline, api::Done<api::LeaseKeepAliveResult> done);
  void Renew(api::LeaseId id, MonotonicTime deadline, api::Done<api::LeaseKeepAliveResult> done);
  void ConfirmRenewal(api::LeaseId id, ReadGate::Until until, MonotonicTime deadline,
                      api::Done<api::LeaseKeepAliveResult> done);
  std::optional<raft::Term> LedTerm() const;  // by Raft's role, which precedes the keeper's
  void ReadLog(raft::Term led_term);
  void TryTimeToLive(api::LeaseId id, bool keys, MonotonicTime deadline, api::Done<api::LeaseTimeToLiveResult> done);
  void Answer(raft::NodeId from, const LeaseQuestion& question);
  void AskLeader(LeaseQuestion::Kind kind, api::LeaseId lease, MonotonicTime deadline,
                 LeaderQuestions::Answered answered);
  void AskToKeepAlive(api::LeaseId id, MonotonicTime deadline, api::Done<api::LeaseKeepAliveResult> done);
  void AskTimeToLive(api::LeaseId id, bool keys, MonotonicTime deadline, api::Done<api::LeaseTimeToLiveResult> done);
  void ListForWaiting();
  void AddKeys(api::LeaseId id, api::LeaseTimeToLiveResult result, api::Done<api::LeaseTimeToLiveResult> done);
  MonotonicTime Deadline() const { return replica_.Bounded(MonotonicTime::max()); }

  Replica& replica_;
  Proposer& proposer_;
  LeaseKeeper keeper_;
  PendingRevocations revocations_;
  LeaderQuestions questions_;
  std::vector<Loop::Task> to_repeat_;
  std::vector<api::Done<api::LeaseLeasesResult>> awaiting_list_;
  bool is_listing_ = false;
  std::atomic<bool> are_frozen_{false};
  ClientMemory::Share memory_{*replica_.options.client_memory, ClientMemory::Kind::kLeases, 0};
  std::atomic<bool> are_too_many_{false};
};

}  // namespace regent::server
