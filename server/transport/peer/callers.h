// Computes the peers and addresses to which a member opens connections. The member list alone is not enough, because it
// can be outdated. So the class adds the *callers*: peers that have connected to this member, and have named addresses
// in their hello (the handshake) that the list lacks. A caller is either a member that this member does not know yet,
// or a known member with a new address.
//
// Owner: the transport's thread.
#pragma once

#include <vector>

#include "server/transport/peer/options.h"
#include "server/transport/peer/peer_url.h"

namespace regent::server {

class Callers {
 public:
  // `options` must outlive the object.
  explicit Callers(const TransportOptions& options) : options_(options) {}

  void SetMembers(PeerUrls members);  // the member list, without this member
  bool IsMember(raft::NodeId peer) const { return members_.contains(peer); }

  // Call Add when the hello of a peer's connection for Raft messages is accepted, and Remove when that connection ends.
  // Both return whether the result of All has changed. `urls` come from the hello. A known member's new address counts
  // only with `has_listed_key`, that is, if the peer has proved the public key in the member list.
  bool Add(raft::NodeId peer, std::vector<PeerUrl> urls, bool has_listed_key);
  bool Remove(raft::NodeId peer) { return callers_.erase(peer) > 0; }

  // Returns the URLs of all members and callers. A member's new address comes last, so that it is tried only if the
  // address in the member list fails.
  PeerUrls All() const;

 private:
  const TransportOptions& options_;
  PeerUrls members_;
  PeerUrls callers_;
};

}  // namespace regent::server
