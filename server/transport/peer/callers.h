// Whom a member connects to: the members that it knows, and the peers that have connected to it and named other addresses.
// These are peers that are no members as far as this one knows, and members with a new address.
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

  void SetMembers(PeerUrls members);  // the others
  bool IsMember(raft::NodeId peer) const { return members_.contains(peer); }

  // For the accepted hello of a peer's Raft lane, and for the end of that connection. Both return whether All has changed.
  bool Add(raft::NodeId peer, std::vector<PeerUrl> urls, bool has_listed_key);
  bool Remove(raft::NodeId peer) { return callers_.erase(peer) > 0; }

  // A member's new address comes last, so that it is tried only if the one in the member list fails.
  PeerUrls All() const;

 private:
  const TransportOptions& options_;
  PeerUrls members_;
  PeerUrls callers_;
};

}  // namespace regent::server
