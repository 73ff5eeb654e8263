#include "server/transport/peer/silent_connections.h"

#include <algorithm>
#include <utility>

namespace regent::server {

void SilentConnections::SetMembers(const PeerUrls& members) {
  std::map<std::string, std::set<std::string>> hosts;
  for (const auto& [id, urls] : members) {
    for (const PeerUrl& url : urls) {
      const std::string& host = url.address.host;
      const auto known = members_.find(host);
      hosts[host] = known != members_.end() ? known->second
                    : host == "localhost"   ? std::set<std::string>{"127.0.0.1"}
                                            : std::set<std::string>{host};
    }
  }
  members_ = std::move(hosts);
}

void SilentConnections::OnAddresses(const std::string& host, const std::vector<std::string>& addresses) {
  const auto known = members_.find(host);
  if (known != members_.end()) known->second = {addresses.begin(), addresses.end()};
}

bool SilentConnections::IsMembers(const std::string& address) const {
  return std::any_of(members_.begin(), members_.end(),
                     [&](const auto& member) { return member.second.contains(address); });
}

std::optional<uint64_t> SilentConnections::Add(uint64_t id, const std::string& address) {
  if (IsMembers(address)) {
    from_members_.insert(id);
    if (from_members_.size() <= members_max_) return std::nullopt;
    return from_members_.extract(from_members_.begin()).value();
  }
  from_others_.emplace(id, address);
  const auto is_from_address = [&](const auto& one) { return one.second == address; };
  auto oldest = from_others_.begin();
  if (std::count_if(oldest, from_others_.end(), is_from_address) > static_cast<ptrdiff_t>(kFromOneAddressMax)) {
    oldest = std::find_if(oldest, from_others_.end(), is_from_address);
  } else if (from_others_.size() <= others_max_) {
    return std::nullopt;
  }
  return from_others_.extract(oldest).key();
}

void SilentConnections::Remove(uint64_t id) {
  from_members_.erase(id);
  from_others_.erase(id);
}

}  // namespace regent::server
