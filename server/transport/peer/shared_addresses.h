// Rate-limits this member's connection attempts to an address under which several peers are listed, in a cluster that
// identifies its members by public keys. With DHCP, one machine can inherit the addresses of many dead members. If the
// connection to each of these peers tried its own TLS handshakes, they would use up that machine's CPU and its slots
// for new connections.
//
// So the class remembers which key has last answered at each address. The peer with that key may always be dialled
// there. All other peers share one attempt at a time, with exponential back-off while the same key answers. If an
// attempt finds a new key at the address, the peer with that key may be dialled there at once.
//
// Owner: the transport's thread.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "raft/types.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

class SharedAddresses {
 public:
  static constexpr int kPauseGrowthMax = 20;

  // The back-off grows from `pause_min` to kPauseGrowthMax times `pause_min`.
  explicit SharedAddresses(Duration pause_min) : pause_min_(pause_min) {}

  // Whether this member may dial `peer` at `address` now. If so, call End when the attempt is over. `is_peers` tells
  // whether a given key is that of `peer`.
  bool Begin(const std::string& address, raft::NodeId peer, const std::function<bool(const std::string&)>& is_peers,
             MonotonicTime now);
  // Reports the key that has answered in a handshake. Call it between Begin and End. `is_peers`: the key is that of the
  // peer that was dialled.
  void OnKey(const std::string& address, const std::string& key, bool is_peers, MonotonicTime now);
  void End(const std::string& address, raft::NodeId peer);

 private:
  struct Address {
    std::multiset<raft::NodeId> dialling;  // the attempts in progress; a peer has several connections
    std::string key;                       // the key that has last answered; empty: none yet
    Duration pause{0};
    MonotonicTime until;  // end of the pause
  };

  const Duration pause_min_;
  std::map<std::string, Address> addresses_;
};

}  // namespace regent::server
