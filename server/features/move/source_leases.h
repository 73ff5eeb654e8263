// A live move (an online migration from a running etcd, the *source*) copies keys through a watch, but a watch does not
// show leases. So the leader polls etcd's leases in each *survey*, its periodic inspection of the source. This class
// reads the leases, copies them into the store, and samples their remaining TTLs to detect clients that bypass Regent
// (direct_renewals.h).
//
// The functions block. Owner: the cutover driver of move_lead.h.
#pragma once

#include <set>
#include <span>
#include <vector>

#include "server/features/move/move_lead.h"

namespace regent::server {

// A hash of the IDs and granted TTLs, for comparing the leases of the two sides.
uint64_t DigestOfLeases(const storage::LeaseTtls& leases);

class SourceLeases {
 public:
  SourceLeases(MoveJob& job, MoveLead& lead) : job_(job), lead_(lead) {}

  // Call it before each survey. After the deadline `until`, the other functions send no more requests for single
  // leases.
  void Begin(const storage::MoveRecord& record, MonotonicTime until);

  // Lists etcd's leases, asks for the TTLs of the new ones, and returns their DigestOfLeases. Also samples the
  // remaining TTLs of some known leases, for the detector in MoveNotes::renewals. While the operator waits for the
  // check before a switch to Regent, it samples all leases.
  absl::StatusOr<uint64_t> Read(const SourceMember& member);
  // Up to ten leases that clients renew directly on etcd.
  std::vector<DirectLease> Direct();

  // Returns the local store's leases, for the comparison with etcd's. etcd can have keys whose lease is missing, and
  // the store creates a lease when it copies such a key. The result leaves those leases out, because they would make
  // the comparison fail. On the way back (see below), it includes them, because etcd is restored with all leases.
  storage::LeaseTtls Own(const storage::View& view) const;
  // Proposes the changes that turn `own`, the result of Own, into the leases that Read has last seen.
  absl::Status Copy(const storage::LeaseTtls& own);

  // Renews the store's leases on etcd at the end of the *way back*, on which the operator restores etcd from Regent's
  // snapshot. Until then, clients have renewed their leases on Regent, and etcd must not expire them earlier than
  // Regent has promised. Call it before lifting the *fence*, the alarm that stops etcd's writes and expiries.
  // Unavailable: a lease could not be renewed, as when it has already run out on etcd. The fence must then stay, to
  // preserve that lease until its TTL has passed.
  absl::Status HonourRenewals(const SourceMember& member);

 private:
  bool Is(storage::MovePhase phase) const { return state_.phase == phase; }
  std::vector<api::LeaseId> ChooseSamples(const std::vector<api::LeaseId>& all);
  absl::Status Renew(const SourceMember& member, std::span<const api::LeaseId> leases);
  template <typename Result, typename Take>
  absl::Status AskEach(const SourceMember& member, std::span<const api::LeaseId> leases,
                       SourceRequest<Result> (*make)(api::LeaseId), Take take);

  MoveJob& job_;
  MoveLead& lead_;
  MoveContext& context_ = job_.context();
  storage::MoveState state_;
  MonotonicTime since_, until_;  // when the move entered state_; the deadline of Begin
  int64_t check_ = 0;
  bool is_checking_ = false;
  storage::LeaseTtls ttls_;    // the granted TTLs of etcd's leases
  std::set<int64_t> renewed_;  // the leases that this class has renewed on etcd in state_
  size_t next_sample_ = 0;
};

}  // namespace regent::server
