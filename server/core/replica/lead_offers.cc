#include "server/core/replica/lead_offers.h"

#include "raft/quorum.h"

namespace regent::server {

bool LeadOffers::MayOffer() const {
  const uint64_t self = replica_.options.member_id, leader = replica_.driver.leader();
  return leader != 0 && leader != self && !replica_.stopping.load() &&
         raft::IsVoter(replica_.driver.configuration(), {self});
}

void LeadOffers::Offer() {
  if (MayOffer()) replica_.seams.transport.Tell({replica_.driver.leader()}, OfferToLead());
}

void LeadOffers::Accept(raft::NodeId member) {
  if (replica_.FitnessOf(member) == Fitness::kFit) replica_.HandOverTo(member, [] {});
}

}  // namespace regent::server
