// The note OfferToLead, by which a voter that can use the archive's bucket, or reach another voter, takes over from a leader that
// cannot.
//
// Owner: the raft loop.
#pragma once

#include "server/core/replica/replica.h"

namespace regent::server {

class LeadOffers {
 public:
  explicit LeadOffers(Replica& replica) : replica_(replica) {}

  bool MayOffer() const;
  void Offer();
  void Accept(raft::NodeId member);  // only if it is fit

 private:
  Replica& replica_;
};

}  // namespace regent::server
