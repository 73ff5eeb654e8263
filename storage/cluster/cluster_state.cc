#include "storage/cluster/cluster_state.h"

#include <algorithm>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "raft/configuration.h"
#include "raft/quorum.h"
#include "storage/cluster/configuration_row.h"
#include "storage/engine/keys.h"

namespace regent::storage {
namespace {

constexpr int64_t kReturnSeconds = 30 * 24 * 3600;  // after a recovery, a lost member may join again for this long

std::optional<raft::Entry> LoadConfiguration(const Engine& engine) {
  std::string row;
  if (!engine.Get(kConfigurationRow, &row)) return std::nullopt;
  std::optional<raft::Entry> entry = ParseConfigurationRow(row);
  CHECK(entry.has_value()) << "the row of the configuration is malformed";
  return entry;
}

}  // namespace

ClusterState::ClusterState(const Engine& engine, Mvcc& mvcc)
    : mvcc_(mvcc), members_(engine), rows_(engine), admissions_(engine), configuration_(LoadConfiguration(engine)) {}

std::vector<api::Member> ClusterState::Members() const {
  std::vector<api::Member> members;
  std::optional<raft::ConfigurationEntry> configuration;
  if (configuration_.has_value()) configuration = raft::DecodeConfigurationEntry(configuration_->data);
  for (const auto& [id, member] : members_.all()) {
    members.push_back(member);
    members.back().is_learner =
        !member.awaits_vote && configuration.has_value() && !raft::IsVoter(configuration->configuration, {id});
  }
  return members;
}

std::vector<api::VotersRequest> ClusterState::VoterChanges() const {
  std::vector<api::VotersRequest> changes;
  for (const auto& [index, change] : rows_.voter_changes()) changes.push_back(change);
  std::reverse(changes.begin(), changes.end());
  return changes;
}

void ClusterState::SetConfiguration(const raft::Entry& entry) {
  configuration_ = entry;
  mvcc_.batch().Put(kConfigurationRow, EncodeConfigurationRow(entry));
  mvcc_.Digest(static_cast<uint64_t>(DigestKind::kConfiguration), entry.data, entry.index.value);
}

void ClusterState::PutMember(api::Member member) {
  member.is_learner = false;  // the configuration decides this
  mvcc_.Digest(static_cast<uint64_t>(DigestKind::kMember), EncodeMemberRow(member), member.id);
  if (const std::string key = EncodeMemberKeyRow(member); !key.empty()) {
    mvcc_.Digest(static_cast<uint64_t>(DigestKind::kMemberKey), key, member.id);
  }
  members_.Put(std::move(member), mvcc_.batch());
}

void ClusterState::StopAwaitingVote(uint64_t id) {
  const auto found = members_.all().find(id);
  if (found == members_.all().end() || !found->second.awaits_vote) return;
  api::Member member = found->second;
  member.awaits_vote = false;
  PutMember(std::move(member));
}

// One entry registers the member and consumes the use of the token, so a token cannot be spent twice.
void ClusterState::Execute(const api::MemberJoinRequest& request) {
  const bool has_token = !request.secret_hash.empty();
  admissions_.Use(has_token ? api::AdmissionKind::kToken : api::AdmissionKind::kKey,
                  has_token ? request.secret_hash : request.key, mvcc_.batch());
  if (!request.key.empty()) EndRetirement(request.key);
  EndSpares(request);
  if (request.as_spare) {
    Set(SpareRecord({request.id, mvcc_.counters().applied_index + 1, request.key, request.name}));
  } else {
    PutMember({.id = request.id,
               .name = request.name,
               .peer_urls = request.peer_urls,
               .key = request.key,
               .replaces = request.replaces});
  }
  const api::SettingRequest zone{.name = MemberSetting(kOwnZoneSettings, request.id), .value = request.zone};
  if (!zone.value.empty() && CheckSetting(zone).ok()) rows_.Set(zone, mvcc_.batch());
}

// A spare that becomes a standby keeps its settings. One whose name is taken over may return under another name.
void ClusterState::EndSpares(const api::MemberJoinRequest& join) {
  for (const NodeRecord& spare : SparesIn(settings())) {
    if (spare.key != join.key) {
      if (spare.name == join.name) RemoveSpare(spare, /*retires=*/true);
      continue;
    }
    for (const std::string_view kind :
         {kDrainedSettings, kZoneSettings, kOwnZoneSettings, kNodeZoneSettings, kStrainedSettings}) {
      const auto found = settings().find(MemberSetting(kind, spare.id));
      if (found != settings().end()) Set({MemberSetting(kind, join.id), found->second});
    }
    RemoveSpare(spare, /*retires=*/false);
  }
}

void ClusterState::RemoveSpare(const NodeRecord& spare, bool retires) {
  if (retires) Retire(spare);
  Set({.name = SpareRecord(spare).name});
  rows_.RemoveSettingsOf(spare.id, mvcc_.batch());
}

void ClusterState::Execute(const api::MemberAddRequest& request) {
  std::optional<raft::ConfigurationEntry> with;
  if (configuration_.has_value()) with = raft::DecodeConfigurationEntry(configuration_->data);
  const bool learns = with.has_value() && !raft::IsVoter(with->configuration, {request.id});
  PutMember({.id = request.id, .peer_urls = request.peer_urls, .awaits_vote = learns && !request.is_learner});
}

void ClusterState::Execute(const api::MemberRemoveRequest& request) {
  mvcc_.Digest(static_cast<uint64_t>(DigestKind::kMemberRemoved), {}, request.id);
  for (const NodeRecord& spare : SparesIn(settings())) {
    if (spare.id == request.id) return RemoveSpare(spare, request.retires);
  }
  const auto found = members_.all().find(request.id);
  if (found != members_.all().end() && !found->second.key.empty()) {
    const NodeRecord node{request.id, mvcc_.counters().applied_index + 1, found->second.key, found->second.name};
    if (request.retires) Retire(node);
    if (request.becomes_spare) Set(SpareRecord(node));
  }
  members_.Remove(request.id, mvcc_.batch());
  if (!request.becomes_spare) return rows_.RemoveSettingsOf(request.id, mvcc_.batch());
  if (const std::string mark = MemberSetting(kStrainedSettings, request.id); settings().contains(mark))
    Set({mark, kRelieved});
}

void ClusterState::Retire(NodeRecord node) {
  const std::vector<NodeRecord> retired = RetiredIn(settings());
  if (retired.size() >= kMemberRecordsKept) Set({.name = RetiredRecord(retired.front()).name});
  node.index = mvcc_.counters().applied_index + 1;
  Set(RetiredRecord(node));
}

void ClusterState::EndRetirement(const std::string& key) {
  for (const NodeRecord& member : RetiredIn(settings())) {
    if (key.empty() || member.key == key) Set({.name = RetiredRecord(member).name});
  }
}

void ClusterState::Execute(const api::IncidentRequest& request) {
  const std::vector<api::IncidentRequest> incidents = IncidentsIn(settings());
  if (incidents.size() >= kMemberRecordsKept) Set({.name = RecordOf(incidents.front()).name});
  Set(RecordOf(request));
}

void ClusterState::Execute(const api::MemberPromoteRequest& request) { StopAwaitingVote(request.id); }

// The request decides about every member, so none awaits its vote any longer. Otherwise the leader would promote a
// member that the request has made a learner.
void ClusterState::Execute(const api::VotersRequest& request) {
  const uint64_t index = mvcc_.counters().applied_index + 1;  // of the entry that is being applied
  mvcc_.Digest(static_cast<uint64_t>(DigestKind::kVoters), EncodeVoterChange(request), index);
  rows_.AddVoterChange(index, request, mvcc_.batch());
  for (const api::Member& member : Members()) StopAwaitingVote(member.id);
}

void ClusterState::Execute(const api::MemberBootstrapRequest& request) {
  for (const api::Member& member : request.members) PutMember(member);
}

// Lets a member join again with its key.
void ClusterState::AdmitByKey(uint64_t id, int64_t unix_seconds) {
  const auto found = members_.all().find(id);
  if (found == members_.all().end() || found->second.key.empty()) return;
  const api::Admission admission{
      .kind = api::AdmissionKind::kKey, .hash = found->second.key, .expires = unix_seconds + kReturnSeconds, .uses = 1};
  const absl::Status added = admissions_.Add(admission, unix_seconds, mvcc_.batch());
  LOG_IF(WARNING, !added.ok()) << "a lost member needs a token to join again: " << added;
}

void ClusterState::Execute(const api::RecoveryRequest& request) {
  const raft::LogEnd end{.term = {request.last_term}, .index = {request.last_index}};
  mvcc_.Digest(static_cast<uint64_t>(DigestKind::kRecovery), EncodeRemovedMemberRow(end),
               static_cast<uint64_t>(request.revisions));
  for (const uint64_t id : request.lost) {
    mvcc_.Digest(static_cast<uint64_t>(DigestKind::kMemberRemoved), {}, id);
    AdmitByKey(id, request.unix_seconds);
    members_.LeaveBehind(id, end, mvcc_.batch());
    rows_.RemoveSettingsOf(id, mvcc_.batch());
  }
}

absl::Status ClusterState::Execute(const api::MemberUpdateRequest& request) {
  const auto found = members_.all().find(request.id);
  if (found == members_.all().end()) return api::ErrMemberNotFound();
  for (const auto& [id, other] : members_.all()) {
    for (const std::string& url : request.peer_urls) {
      const bool taken = std::find(other.peer_urls.begin(), other.peer_urls.end(), url) != other.peer_urls.end();
      if (id != request.id && taken) return api::ErrPeerUrlExists();
    }
  }
  api::Member member = found->second;
  member.peer_urls = request.peer_urls;
  PutMember(std::move(member));
  return absl::OkStatus();
}

// Ignores a member that has been removed in the meantime. The first published incarnation is kept. A member that
// publishes another one has lost its data directory, and with it the record of its votes.
absl::Status ClusterState::Execute(const api::MemberPublishRequest& request) {
  const auto found = members_.all().find(request.id);
  if (found == members_.all().end()) return api::ErrMemberNotFound();
  api::Member member = found->second;
  if (member.incarnation != 0 && request.incarnation != 0 && member.incarnation != request.incarnation) {
    return absl::FailedPreconditionError("the member was started before, with another data directory");
  }
  if (request.incarnation != 0) member.incarnation = request.incarnation;
  // A member keeps its first key. No two members have the same one.
  const bool is_taken = std::any_of(members_.all().begin(), members_.all().end(),
                                    [&](const auto& other) { return other.second.key == request.key; });
  if (member.key.empty() && !is_taken && request.key.size() == kHashBytes) member.key = request.key;
  member.name = request.name;
  member.client_urls = request.client_urls;
  PutMember(std::move(member));
  return absl::OkStatus();
}

absl::Status ClusterState::Execute(const api::SettingRequest& request) {
  REGENT_RETURN_IF_ERROR(CheckSetting(request));
  const std::optional<uint64_t> member = MemberOfSetting(request.name);
  if (member.has_value() && !members_.all().contains(*member) && !IsSpare(settings(), *member))
    return api::ErrMemberNotFound();
  Set(request);
  return absl::OkStatus();
}

void ClusterState::Set(const api::SettingRequest& change) {
  mvcc_.Digest(static_cast<uint64_t>(DigestKind::kSetting), change.name, change.name.size());
  mvcc_.Digest(static_cast<uint64_t>(DigestKind::kSetting), change.value, change.value.size());
  rows_.Set(change, mvcc_.batch());
}

absl::Status ClusterState::Execute(const api::TokenCreateRequest& request) {
  const api::Admission token{.hash = request.secret_hash, .expires = request.expires, .uses = request.uses};
  REGENT_RETURN_IF_ERROR(admissions_.Add(token, request.unix_seconds, mvcc_.batch()));
  mvcc_.Digest(static_cast<uint64_t>(DigestKind::kAdmission), AdmissionRow(token), request.uses);
  return absl::OkStatus();
}

void ClusterState::Execute(const api::TokensRevokeRequest&) {
  mvcc_.Digest(static_cast<uint64_t>(DigestKind::kAdmissionsRevoked), {}, 0);
  admissions_.RevokeAll(mvcc_.batch());
  EndRetirement("");
}

}  // namespace regent::storage
