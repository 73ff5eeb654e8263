#include "server/features/move/direct_renewals.h"

#include <algorithm>

namespace regent::server {

using std::chrono::seconds;

void DirectRenewals::OnList(std::span<const api::LeaseId> sorted) {
  std::erase_if(leases_, [sorted](const auto& one) { return !std::ranges::binary_search(sorted, one.first); });
}

// A follower can show the new leader's time with the former term, so undecided renewals end with their term.
void DirectRenewals::OnSample(api::LeaseId id, const SourceLease& lease, MonotonicTime asked, MonotonicTime answered) {
  // An old sample would add the drift of the two clocks. But etcd rounds to seconds, so a fresh one hides a renewal.
  constexpr Duration kSampleLife = std::chrono::minutes(1);
  constexpr int64_t kTtlSecondsMax = 1'000'000'000;
  if (lease.term != term_) {
    if (std::exchange(term_, lease.term) != 0) term_seen_at_ = answered;
    since_.reset();
    for (auto& [other_id, other] : leases_) {
      other.ends_before.reset();
      if (other.is_direct) continue;
      if (std::exchange(other.found_at, std::nullopt).has_value()) other.unreported = 0;
    }
  }
  Lease& known = leases_[id];
  if (lease.ttl < 0) {
    known = {};
    return;
  }
  if (known.found_at.has_value() && known.unreported == 1 && asked - *known.found_at >= kMemory) known.found_at.reset();
  known.is_direct = known.found_at.has_value() && asked - *known.found_at >= kGrace;
  // Leases have no end until a new leader has taken them over. And the time of a very long one would overflow.
  if (lease.ttl > kTtlSecondsMax || lease.granted_ttl > kTtlSecondsMax || lease.granted_ttl <= 0) return;
  // The last second looks the same before and after the end.
  const MonotonicTime ends_after = asked + seconds(lease.ttl);
  const bool is_renewed = lease.ttl > 0 && known.ends_before.has_value() && ends_after > *known.ends_before;
  const bool is_reported = known.reported_at >= ends_after - seconds(lease.granted_ttl);
  if (is_renewed && !is_reported) {
    known.found_at = known.found_at.value_or(answered);
    known.unreported = std::min(known.unreported + 1, 2);
  }
  if (!is_renewed && known.ends_before.has_value() && asked - known.sampled_at < kSampleLife) return;
  known.ends_before = answered + seconds(lease.ttl + 1);
  known.sampled_at = asked;
}

void DirectRenewals::OnRound(MonotonicTime begun, MonotonicTime ended) {
  if (term_seen_at_ >= begun) return;
  if (!since_.has_value()) since_ = ended;
  round_begun_ = begun;
}

void DirectRenewals::OnForwarded(api::LeaseId id, MonotonicTime now) {
  Lease& known = leases_[id];
  known.reported_at = now;
  known.found_at.reset();
  known.is_direct = false;
  known.unreported = 0;
}

bool DirectRenewals::Covers(Duration duration) const {
  return since_.has_value() && (leases_.empty() || round_begun_ - *since_ >= duration);
}

bool DirectRenewals::IsUndecided(MonotonicTime time) const {
  return std::ranges::any_of(leases_, [time](const auto& one) {
    return !one.second.is_direct && one.second.found_at.has_value() && *one.second.found_at <= time;
  });
}

std::vector<api::LeaseId> DirectRenewals::Direct() const {
  std::vector<api::LeaseId> direct = Suspects();
  std::erase_if(direct, [this](api::LeaseId id) { return !leases_.at(id).is_direct; });
  return direct;
}

std::vector<api::LeaseId> DirectRenewals::Suspects() const {
  std::vector<api::LeaseId> suspects;
  for (const auto& [id, lease] : leases_) {
    if (lease.found_at.has_value()) suspects.push_back(id);
  }
  return suspects;
}

std::vector<api::LeaseId> DirectRenewals::EndingBefore(MonotonicTime time) const {
  std::vector<api::LeaseId> ending;
  for (const auto& [id, lease] : leases_) {
    if (lease.ends_before.has_value() && *lease.ends_before < time) ending.push_back(id);
  }
  return ending;
}

}  // namespace regent::server
