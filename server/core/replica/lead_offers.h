// Lets a follower ask the leader for a leadership transfer. A leader may be unable to reach something that a follower
// can reach: another voter, or the bucket to which the leader uploads the archive (the continuous backup). The follower
// then sends the message OfferToLead, and the leader may accept. The callers decide when an offer is useful.
//
// Owner: the raft loop.
#pragma once

#include "server/core/replica/replica.h"

namespace regent::server {

class LeadOffers {
 public:
  explicit LeadOffers(Replica& replica) : replica_(replica) {}

  // Whether this member is a voter that follows a leader and is not stopping, in a cluster whose members all understand
  // offers.
  bool MayOffer() const;
  // On a follower: sends an offer to the leader. Does nothing unless MayOffer().
  void Offer();
  // On the leader: transfers the leadership to `member`, but only if that member is healthy (Fitness::kFit).
  void Accept(raft::NodeId member);

 private:
  Replica& replica_;
};

}  // namespace regent::server
