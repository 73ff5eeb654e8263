#include "server/transport/peer/shared_addresses.h"

#include <algorithm>

namespace regent::server {

bool SharedAddresses::Begin(const std::string& address, raft::NodeId peer,
                            const std::function<bool(const std::string&)>& is_peers, MonotonicTime now) {
  // Forget the addresses that nobody dials any more.
  std::erase_if(addresses_, [&](const auto& entry) {
    return entry.second.dialling.empty() && now > entry.second.until + kPauseGrowthMax * pause_min_;
  });
  Address& known = addresses_[address];
  const bool is_owner = !known.key.empty() && is_peers(known.key);
  const bool has_turn = now >= known.until && known.dialling.size() == known.dialling.count(peer);
  if (!is_owner && !has_turn) return false;
  known.dialling.insert(peer);
  return true;
}

void SharedAddresses::OnKey(const std::string& address, const std::string& key, bool is_peers, MonotonicTime now) {
  Address& known = addresses_[address];
  if (key == known.key && (is_peers || now < known.until)) return;
  known.pause = key == known.key ? std::min(2 * known.pause, kPauseGrowthMax * pause_min_) : pause_min_;
  known.key = key;
  known.until = now + known.pause;
}

void SharedAddresses::End(const std::string& address, raft::NodeId peer) {
  std::multiset<raft::NodeId>& dialling = addresses_[address].dialling;
  if (const auto found = dialling.find(peer); found != dialling.end()) dialling.erase(found);
}

}  // namespace regent::server
