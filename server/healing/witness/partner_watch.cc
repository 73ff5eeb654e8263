#include "server/healing/witness/partner_watch.h"

#include <algorithm>
#include <utility>

namespace regent::server {

void PartnerWatch::OnContact(bool leads, MonotonicTime now) {
  heard_at_ = now;
  has_met_ = true;
  led_ = leads;
}

void PartnerWatch::Tick(Partner partner, std::optional<raft::Index> awaited, MonotonicTime now) {
  if (partner == Partner::kNone) heard_at_ = now;
  disconnected_at_ = partner == Partner::kDisconnected ? std::optional(disconnected_at_.value_or(now)) : std::nullopt;
  if (std::exchange(awaited_, awaited) != awaited) awaited_since_ = now;
}

bool PartnerWatch::IsLost(Duration put_time, MonotonicTime now) const {
  if (!has_met_) return now - heard_at_ >= 10 * election_timeout_;
  const Duration head_start = led_ ? Duration::zero() : std::max(2 * election_timeout_ / 5, 9 * put_time / 4);
  const bool is_stuck = awaited_.has_value() && now - awaited_since_ >= election_timeout_ + head_start;
  if (is_stuck && (led_ || now - heard_at_ >= 3 * heartbeat_interval_)) return true;
  const MonotonicTime closed_at =
      std::max(disconnected_at_.value_or(MonotonicTime::max()), heard_at_ + 2 * heartbeat_interval_);
  return now >= std::min(heard_at_ + election_timeout_, closed_at) + head_start;
}

}  // namespace regent::server
