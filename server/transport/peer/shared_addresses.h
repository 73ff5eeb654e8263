// Decides who may dial an address in a keyed cluster. A machine can inherit the address of many dead members. If every
// connection to them tried a handshake of its own, they would use up the machine's CPU and its slots for new connections.
//
// A peer whose key has answered at an address last may always dial it. The other peers share one attempt at a time, with
// growing pauses while the same key answers. So whichever attempt finds a new key, its owner connects at once.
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

  // The pauses grow from `pause_min` to kPauseGrowthMax times this.
  explicit SharedAddresses(Duration pause_min) : pause_min_(pause_min) {}

  // Whether `peer` may dial now. If so, End must follow. `is_peers` tells whether a key is the peer's.
  bool Begin(const std::string& address, raft::NodeId peer, const std::function<bool(const std::string&)>& is_peers,
             MonotonicTime now);
  // Reports the key of a handshake, between Begin and End. `is_peers`: of the peer that has dialled.
  void OnKey(const std::string& address, const std::string& key, bool is_peers, MonotonicTime now);
  void End(const std::string& address, raft::NodeId peer);

 private:
  struct Address {
    std::multiset<raft::NodeId> dialling;  // a peer has several lanes
    std::string key;                       // empty: none has answered yet
    Duration pause{0};
    MonotonicTime until;  // end of the pause
  };

  const Duration pause_min_;
  std::map<std::string, Address> addresses_;
};

}  // namespace regent::server
