#include "server/healing/witness/partner_watch.h"

#include <utility>

namespace regent::server {

void PartnerWatch::OnContact(bool leads, MonotonicTime now) {
  heard_at_ = now;
  has_met_ = true;
  led_ = leads;
}

void PartnerWatch::Tick(bool has_partner, std::optional<raft::Index> awaited, MonotonicTime now) {
  if (!has_partner) heard_at_ = now;
  if (std::exchange(awaited_, awaited) != awaited) awaited_since_ = now;
}

bool PartnerWatch::IsLost(bool is_connected, MonotonicTime now) const {
  if (!has_met_) return now - heard_at_ >= 10 * election_timeout_;
  if (awaited_.has_value() && now - awaited_since_ >= election_timeout_) return true;
  const Duration head_start = led_ ? Duration::zero() : 2 * election_timeout_ / 5;
  return now - heard_at_ >= (is_connected ? election_timeout_ : 2 * heartbeat_interval_) + head_start;
}

}  // namespace regent::server
