// etcd's leases, for the stepper of move_lead.h: their list, their renewals, and their copy in the store. The functions block.
#pragma once

#include <set>
#include <span>
#include <vector>

#include "server/features/move/move_lead.h"

namespace regent::server {

uint64_t DigestOfLeases(const storage::LeaseTtls& leases);

class SourceLeases {
 public:
  SourceLeases(MoveJob& job, MoveLead& lead) : job_(job), lead_(lead) {}

  // Call it before each survey. After `until`, the functions ask no more.
  void Begin(const storage::MoveRecord& record, MonotonicTime until);

  // Lists the leases, asks for the new ones, and samples others for MoveNotes::renewals: all of them while the operator waits for
  // a check. Returns their digest.
  absl::StatusOr<uint64_t> Read(const SourceMember& member);
  std::vector<DirectLease> Direct();

  // The store's leases. etcd can have keys whose lease is missing; the store has one for them, which is left out.
  storage::LeaseTtls Own(const storage::View& view) const;
  absl::Status Copy(const storage::LeaseTtls& own);

  // Until the end of the way back, the cluster has acknowledged renewals. A lease that has run out on the source cannot be
  // renewed there, so the fence must keep it for its TTL. Unavailable: it must stay.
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
  MonotonicTime since_, until_;  // it has this state; as for Begin
  int64_t check_ = 0;
  bool is_checking_ = false;
  bool has_reports_ = context_.ReadsFindings();  // of forwarded renewals
  storage::LeaseTtls ttls_;                      // of the source
  std::set<int64_t> renewed_;                    // there, in this state
  size_t next_sample_ = 0;
};

}  // namespace regent::server
