// Looks up members in a list of members.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "api/contract/hexadecimal.h"
#include "api/contract/requests.h"

namespace regent::server {

// Null: no member has this id.
inline const api::Member* FindMember(const std::vector<api::Member>& members, uint64_t id) {
  const auto found = std::find_if(members.begin(), members.end(), [id](const auto& member) { return member.id == id; });
  return found == members.end() ? nullptr : &*found;
}

// A member that joined with a token has a name before it runs. One that was added by a client has none until then, and
// earlier versions of Regent published no incarnation.
inline bool HasStarted(const api::Member& member) {
  return member.incarnation != 0 || (!member.name.empty() && member.key.empty());
}

// The name as in --initial-cluster. A member that has not started yet has only a URL, and an unknown one only its ID.
inline std::string NameOf(const std::vector<api::Member>& members, uint64_t id) {
  const api::Member* const member = FindMember(members, id);
  if (member != nullptr && !member->name.empty()) return member->name;
  if (member != nullptr && !member->peer_urls.empty()) return member->peer_urls.front();
  return Hexadecimal(id);
}

}  // namespace regent::server
