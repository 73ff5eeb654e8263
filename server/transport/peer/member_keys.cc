#include "server/transport/peer/member_keys.h"

#include <algorithm>
#include <utility>

#include "api/contract/hexadecimal.h"
#include "server/transport/messages/join_request.h"

namespace regent::server {

std::string OtherKeyText(uint64_t member) {
  return "member " + Hexadecimal(member) +
         " has already been bootstrapped with another key: its data directory is gone, or fixtures/peer in it was "
         "replaced. To join the cluster as a new member, use regent join --move-data-aside";
}

void MemberKeys::SetMembers(const std::vector<api::Member>& members) {
  const MutexLock lock(mutex_);
  std::map<uint64_t, Known> known;
  for (const api::Member& member : members) {
    const auto before = members_.find(member.id);
    const bool has_known_key = member.key.empty() && before != members_.end();
    known[member.id] = {
        has_known_key ? before->second.key : member.key, member.incarnation != 0,
        std::any_of(members.begin(), members.end(), [&](const api::Member& other) { return Succeeds(other, member); })};
  }
  members_ = std::move(known);
}

KeyMatch MemberKeys::Compare(raft::NodeId member, const std::string& key) const {
  const MutexLock lock(mutex_);
  const auto found = members_.find(member.value);
  const bool is_anothers = std::any_of(members_.begin(), members_.end(),
                                       [&](const auto& one) { return !key.empty() && one.second.key == key; });
  if (found == members_.end()) return is_anothers ? KeyMatch::kKeyOfAnother : KeyMatch::kUnknownMember;
  if (found->second.has_successor && found->second.key == key) return KeyMatch::kReplaced;
  if (!found->second.key.empty()) return found->second.key == key ? KeyMatch::kSameKey : KeyMatch::kOtherKey;
  return is_anothers ? KeyMatch::kOtherKey : KeyMatch::kNotListed;
}

bool MemberKeys::MayListMembers(const std::string& key) const {
  const MutexLock lock(mutex_);
  return std::any_of(members_.begin(), members_.end(),
                     [&](const auto& one) { return one.second.key.empty() || one.second.key == key; });
}

bool MemberKeys::IsInUse(const std::string& key) const {
  const MutexLock lock(mutex_);
  return std::any_of(members_.begin(), members_.end(),
                     [&](const auto& one) { return !key.empty() && one.second.key == key && one.second.has_started; });
}

}  // namespace regent::server
