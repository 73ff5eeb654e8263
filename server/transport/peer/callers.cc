#include "server/transport/peer/callers.h"

#include <algorithm>
#include <utility>

#include "server/base/net/ip_address.h"

namespace regent::server {
namespace {

bool Contains(const std::vector<PeerUrl>& urls, const PeerUrl& url) {
  return std::find(urls.begin(), urls.end(), url) != urls.end();
}

}  // namespace

void Callers::SetMembers(PeerUrls members) {
  members_ = std::move(members);
  for (auto& [peer, urls] : callers_) {
    const auto member = members_.find(peer);
    if (member == members_.end()) continue;
    const bool is_keyed = options_.keys != nullptr;
    std::erase_if(urls, [&](const PeerUrl& url) { return !is_keyed || Contains(member->second, url); });
  }
  std::erase_if(callers_, [](const auto& caller) { return caller.second.empty(); });
}

bool Callers::Add(raft::NodeId peer, std::vector<PeerUrl> urls, bool has_listed_key) {
  const auto member = members_.find(peer);
  const bool is_member = member != members_.end();
  // Anyone can claim to be a member without a key, so only a key can redirect this member's connections.
  if (is_member && !has_listed_key) return false;
  // Use only IP addresses: host names would need a lookup, and unix sockets are local to a machine.
  std::erase_if(urls, [&](const PeerUrl& url) {
    if (url.address.is_unix || !IsIpAddress(url.address.host)) return true;
    return is_member && (!url.secure || Contains(member->second, url));
  });
  if (urls.empty()) return false;
  if (callers_.size() >= options_.strangers_max && !callers_.contains(peer)) return false;
  callers_[peer] = std::move(urls);
  return true;
}

PeerUrls Callers::All() const {
  PeerUrls all = members_;
  for (const auto& [peer, urls] : callers_) {
    std::vector<PeerUrl>& known = all[peer];
    known.insert(known.end(), urls.begin(), urls.end());
  }
  return all;
}

}  // namespace regent::server
