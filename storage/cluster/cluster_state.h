// The part of the replicated state that describes the cluster itself: the members, which of them vote, and the settings
// of the membership controller. Applies the commands that change it.
//
// Owner: the apply loop. The rows go into the batch of the Mvcc, between Mvcc::BeginTurn and Mvcc::EndTurn.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/requests.h"
#include "raft/types.h"
#include "storage/cluster/admissions.h"
#include "storage/cluster/cluster_rows.h"
#include "storage/cluster/members.h"
#include "storage/mvcc/mvcc.h"

namespace regent::storage {

class ClusterState {
 public:
  ClusterState(const Engine& engine, Mvcc& mvcc);

  std::vector<api::Member> Members() const;  // by id, with is_learner set
  const std::set<uint64_t>& removed_members() const { return members_.removed(); }
  const std::map<uint64_t, raft::LogEnd>& left_behind() const { return members_.left_behind(); }
  const std::map<std::string, std::string>& settings() const { return rows_.settings(); }
  std::vector<api::VotersRequest> VoterChanges() const;  // newest first
  std::vector<api::Admission> Admissions() const { return admissions_.All(); }

  // The newest applied configuration entry; nullopt if there was none.
  const std::optional<raft::Entry>& configuration() const { return configuration_; }
  void SetConfiguration(const raft::Entry& entry);

  // Join, add, remove, promote and voters come with configuration entries. They need no checks here: the leader made them
  // when it proposed the change, and it allows one change at a time.
  void Execute(const api::MemberJoinRequest& request);
  void Execute(const api::MemberAddRequest& request);
  void Execute(const api::MemberRemoveRequest& request);
  void Execute(const api::MemberPromoteRequest& request);
  void Execute(const api::VotersRequest& request);
  void Execute(const api::MemberBootstrapRequest& request);
  // Only what concerns the members. StateMachine also skips revisions.
  void Execute(const api::RecoveryRequest& request);
  // Errors: ErrMemberNotFound, ErrPeerUrlExists.
  absl::Status Execute(const api::MemberUpdateRequest& request);
  // Errors: ErrMemberNotFound; FailedPrecondition if the member has published another incarnation before.
  absl::Status Execute(const api::MemberPublishRequest& request);
  // Errors: those of CheckSetting; ErrMemberNotFound for the setting of an unknown node.
  absl::Status Execute(const api::SettingRequest& request);
  // These two also come with configuration entries. So no token changes between the check of a join and its entry.
  absl::Status Execute(const api::TokenCreateRequest& request);  // errors: those of Admissions::Add
  void Execute(const api::TokensRevokeRequest& request);
  // Only the record. StateMachine also skips revisions.
  void Execute(const api::IncidentRequest& request);

  // Changes a setting or a record of healing_records.h, without any check.
  void Set(const api::SettingRequest& change);

 private:
  void Retire(NodeRecord node);
  void EndSpares(const api::MemberJoinRequest& join);
  void RemoveSpare(const NodeRecord& spare, bool retires);
  void EndRetirement(const std::string& key);  // empty: of all keys
  void PutMember(api::Member member);
  void StopAwaitingVote(uint64_t id);
  void AdmitByKey(uint64_t id, int64_t unix_seconds);

  Mvcc& mvcc_;
  storage::Members members_;
  ClusterRows rows_;
  storage::Admissions admissions_;
  std::optional<raft::Entry> configuration_;
};

}  // namespace regent::storage
