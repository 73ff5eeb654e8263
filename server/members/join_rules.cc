#include "server/members/join_rules.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "server/members/find_member.h"
#include "server/replica/join_limits.h"
#include "server/replica/join_request.h"
#include "storage/cluster/admissions.h"
#include "storage/cluster/cluster_rows.h"

namespace regent::server {
namespace {

absl::Status CheckToken(const JoinFacts& facts, const api::MemberJoinRequest& join, const NodeMutants& mutants) {
  const bool has_token = !join.secret_hash.empty();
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
  if (FindMember(facts.members, join.id) != nullptr || join.replaces != FindPredecessor(facts.members, join)->id) {
    return absl::AbortedError("the members have changed");
  }
  return CheckFields(join);
}

absl::Status CheckRoom(size_t members) {
  if (members < kMembersMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("the cluster has ", members, " members, which is the limit: remove one with 'regent remove'"));
}

absl::Status CheckReturn(const JoinFacts& facts, const api::MemberJoinRequest& join) {
  const auto collides = [&join](const api::Member& member) { return member.id == join.id || member.name == join.name; };
  if (join.replaces != 0 || std::any_of(facts.members.begin(), facts.members.end(), collides))
    return absl::AbortedError("the members have changed");
  REGENT_RETURN_IF_ERROR(CheckFields(join));
  return CheckRoom(facts.members.size());
}

}  // namespace

const storage::RetiredMember* FindRetired(const std::vector<storage::RetiredMember>& retired,
                                          const api::MemberJoinRequest& join) {
  const auto found = std::find_if(retired.begin(), retired.end(), [&join](const storage::RetiredMember& member) {
    return join.secret_hash.empty() && !join.key.empty() && member.key == join.key;
  });
  return found == retired.end() ? nullptr : &*found;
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
      if (!facts.is_gone(member.id)) {
        return absl::AlreadyExistsError(absl::StrCat(
            "the cluster has a member with the name ", join.name,
            ", which works or worked a few seconds ago. If this is the same machine, try again in 10 seconds; "
            "otherwise choose another name with --name"));
      }
      ++replaced;
    } else if (ShareUrl(member, join) && !facts.is_gone(member.id)) {
      return absl::AlreadyExistsError(absl::StrCat("member ", NameOf(facts.members, member.id),
                                                   " has the same peer URL: choose another one with "
                                                   "--initial-advertise-peer-urls"));
    }
  }
  const api::Member* const old = FindMember(facts.members, join.replaces);
  if (replaced == 0 ? join.replaces != 0 : old == nullptr || old->name != join.name) {
    return absl::AbortedError("the members have changed");
  }
  return CheckRoom(facts.members.size() - replaced);
}

}  // namespace regent::server
