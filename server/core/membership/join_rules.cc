#include "server/core/membership/join_rules.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "server/core/membership/find_member.h"
#include "server/transport/messages/join_limits.h"
#include "server/transport/messages/join_request.h"
#include "storage/cluster/admissions.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {
namespace {

absl::Status CheckToken(const JoinFacts& facts, const api::MemberJoinRequest& join, const NodeMutants& mutants) {
  const bool has_token = !join.secret_hash.empty();
  if (has_token && join.secret_hash == facts.cluster_file.hash)
    return facts.cluster_file.is_revoked ? absl::PermissionDeniedError("the cluster file was revoked")
                                         : absl::OkStatus();
  const auto found = std::find_if(facts.admissions.begin(), facts.admissions.end(), [&](const api::Admission& one) {
    return has_token ? one.kind == api::AdmissionKind::kToken && one.hash == join.secret_hash
                     : one.kind == api::AdmissionKind::kKey && one.hash == join.key;
  });
  if (found == facts.admissions.end()) return storage::CheckAdmission(nullptr, join.unix_seconds);
  api::Admission admission = *found;
  if (PLANTED(mutants.spend_token_twice) && admission.uses == 0) admission.uses = 1;
  return storage::CheckAdmission(&admission, join.unix_seconds);
}

absl::Status CheckFields(const api::MemberJoinRequest& join) {
  if (join.key.size() != storage::kHashBytes) return absl::InvalidArgumentError("the node has no key");
  REGENT_RETURN_IF_ERROR(CheckJoinName(join.name));
  REGENT_RETURN_IF_ERROR(CheckJoinUrls(join.peer_urls));
  return storage::CheckSetting({storage::MemberSetting(storage::kOwnZoneSettings, join.id), join.zone});
}

bool ShareUrl(const api::Member& member, const api::MemberJoinRequest& join) {
  return std::find_first_of(member.peer_urls.begin(), member.peer_urls.end(), join.peer_urls.begin(),
                            join.peer_urls.end()) != member.peer_urls.end();
}

absl::Status CheckSuccessor(const JoinFacts& facts, const api::MemberJoinRequest& join, const NodeMutants& mutants) {
  if (!facts.healing || PLANTED(mutants.refuse_successor))
    return absl::FailedPreconditionError("healing is off: run regent set healing=on");
  for (const api::Member& member : facts.members) {
    if (member.key != join.key || facts.is_gone(member.id) || PLANTED(mutants.accept_copied_machine)) continue;
    return absl::AlreadyExistsError("member " + member.name +
                                    " has the key of this node, and works or worked a few seconds ago");
  }
  if (join.as_spare || FindMember(facts.members, join.id) != nullptr ||
      join.replaces != FindPredecessor(facts.members, join)->id) {
    return absl::AbortedError("the members have changed");
  }
  return CheckFields(join);
}

// `members` and `spares`: those that stay.
absl::Status CheckRoom(const api::MemberJoinRequest& join, size_t members, size_t spares) {
  if (members + spares >= kNodesMax) {
    return absl::ResourceExhaustedError(absl::StrCat("the cluster has ", members + spares,
                                                     " nodes, which is the limit: remove one with 'regent remove'"));
  }
  if (join.as_spare || members < kMembersMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("the cluster has ", members, " members, which is the limit: remove one with 'regent remove'"));
}

absl::Status CheckReturn(const JoinFacts& facts, const api::MemberJoinRequest& join) {
  const auto collides = [&join](const auto& node) { return node.id == join.id || node.name == join.name; };
  if (join.replaces != 0 || std::ranges::any_of(facts.members, collides) || std::ranges::any_of(facts.spares, collides))
    return absl::AbortedError("the members have changed");
  REGENT_RETURN_IF_ERROR(CheckFields(join));
  return CheckRoom(join, facts.members.size(), facts.spares.size());
}

absl::Status CheckPromotion(const JoinFacts& facts, const api::MemberJoinRequest& join,
                            const storage::NodeRecord& spare) {
  // A member that is behind takes a new spare for the standby that it was, and proposes the same join for its successor.
  if (join.id != facts.promoted || join.as_spare || join.replaces != spare.id ||
      FindMember(facts.members, join.id) != nullptr)
    return absl::AbortedError("the node is registered already");
  REGENT_RETURN_IF_ERROR(CheckFields(join));
  return CheckRoom(join, facts.members.size(), facts.spares.size() - 1);
}

absl::Status NameInUse(const std::string& name) {
  return absl::AlreadyExistsError(
      absl::StrCat("the cluster has a member with the name ", name,
                   ", which works or worked a few seconds ago. If that is another machine, choose another name with "
                   "--name"));
}

}  // namespace

const storage::NodeRecord* FindRetired(const std::vector<storage::NodeRecord>& retired,
                                       const api::MemberJoinRequest& join) {
  const auto found = std::find_if(retired.begin(), retired.end(), [&join](const storage::NodeRecord& member) {
    return join.secret_hash.empty() && !join.key.empty() && member.key == join.key;
  });
  return found == retired.end() ? nullptr : &*found;
}

const storage::NodeRecord* FindSpare(const std::vector<storage::NodeRecord>& spares, const std::string& key) {
  const auto found = std::ranges::find(spares, key, &storage::NodeRecord::key);
  return found == spares.end() ? nullptr : &*found;
}

std::string WithSuffix(const std::string& name, const std::string& key) {
  const std::string suffix = "-" + absl::BytesToHexString(key.substr(0, 3));
  return name.substr(0, kJoinNameBytesMax - suffix.size()) + suffix;
}

const api::Member* FindPredecessor(const std::vector<api::Member>& members, const api::MemberJoinRequest& join) {
  if (!join.secret_hash.empty() || join.key.empty()) return nullptr;
  for (const api::Member& member : members) {
    const auto succeeds = [&member](const api::Member& other) { return Succeeds(other, member); };
    if (member.key == join.key && std::none_of(members.begin(), members.end(), succeeds)) return &member;
  }
  return nullptr;
}

const api::Member* FindUnfinishedJoin(const std::vector<api::Member>& members, const std::string& key) {
  const auto found = std::find_if(members.begin(), members.end(), [&key](const api::Member& member) {
    return !key.empty() && member.key == key && !HasStarted(member);
  });
  return found == members.end() ? nullptr : &*found;
}

absl::Status CheckJoin(const JoinFacts& facts, const api::MemberJoinRequest& join, const NodeMutants& mutants) {
  if (FindUnfinishedJoin(facts.members, join.key) != nullptr)
    return absl::AbortedError("the node is registered already");
  if (const storage::NodeRecord* const spare = FindSpare(facts.spares, join.key))
    return CheckPromotion(facts, join, *spare);
  if (FindPredecessor(facts.members, join) != nullptr) return CheckSuccessor(facts, join, mutants);
  if (FindRetired(facts.retired, join) != nullptr) return CheckReturn(facts, join);
  REGENT_RETURN_IF_ERROR(CheckToken(facts, join, mutants));
  REGENT_RETURN_IF_ERROR(CheckFields(join));
  size_t replaced = 0;
  for (const api::Member& member : facts.members) {
    if (member.id == join.id) return absl::AbortedError("another member has this ID");
    if (member.key == join.key && !PLANTED(mutants.accept_copied_machine)) {
      return absl::AlreadyExistsError(absl::StrCat("member ", NameOf(facts.members, member.id),
                                                   " has the key of this machine, which is probably a copy of it"));
    }
    if (member.name == join.name) {
      if (!facts.is_gone(member.id)) return NameInUse(join.name);
      ++replaced;
    } else if (ShareUrl(member, join) && !facts.is_gone(member.id)) {
      return absl::AlreadyExistsError(absl::StrCat("member ", NameOf(facts.members, member.id),
                                                   " has the same peer URL as this node: choose another address with "
                                                   "--address"));
    }
  }
  const api::Member* const old = FindMember(facts.members, join.replaces);
  if (replaced == 0 ? join.replaces != 0 : old == nullptr || old->name != join.name) {
    return absl::AbortedError("the members have changed");
  }
  size_t spares = 0;
  for (const storage::NodeRecord& spare : facts.spares) {
    if (spare.id == join.id) return absl::AbortedError("a spare has this ID");
    if (spare.name == join.name && !facts.is_gone(spare.id)) return NameInUse(join.name);
    if (spare.name != join.name) ++spares;
  }
  return CheckRoom(join, facts.members.size() - (join.as_spare ? 0 : replaced), spares);
}

}  // namespace regent::server
