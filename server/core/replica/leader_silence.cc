#include "server/core/replica/leader_silence.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace regent::server {
namespace {

constexpr Duration kSchedulingDelay = std::chrono::milliseconds(300);  // does not shrink with the timeouts
constexpr int kObservedMin = 10;                                       // E
constexpr int kGapMax = 2;                                             // E
constexpr Duration kGapPeriod = std::chrono::minutes(10);              // the current one and six whole ones count

}  // namespace

LeaderSilence::LeaderSilence(Duration heartbeat_interval, Duration election_timeout)
    : election_timeout_(election_timeout),
      limit_min_(std::max({3 * heartbeat_interval, 3 * election_timeout / 10, kSchedulingDelay})) {}

void LeaderSilence::OnMessage(raft::NodeId from, raft::NodeId leader, MonotonicTime now) {
  if (from == suspect_.from) AddGap(now - std::exchange(suspect_, {}).at, now);
  if (leader != leader_.from) leader_ = {};
  if (from != leader) return;
  if (from == leader_.from) AddGap(now - leader_.at, now);
  leader_ = {.from = from, .at = now};
}

void LeaderSilence::Forget(raft::NodeId member) {
  for (Heard* heard : {&leader_, &suspect_}) {
    if (heard->from == member) *heard = {};
  }
}

void LeaderSilence::AddGap(Duration gap, MonotonicTime now) {
  if (gap >= kGapMax * election_timeout_) return;
  observed_ += gap;
  const int64_t number = now.time_since_epoch() / kGapPeriod;
  Period& period = periods_[static_cast<size_t>(number) % periods_.size()];
  if (period.number != number) period = {.number = number};
  period.longest_gap = std::max(period.longest_gap, gap);
}

Duration LeaderSilence::Limit(MonotonicTime now) const {
  if (observed_ < kObservedMin * election_timeout_) return election_timeout_;
  Duration limit = limit_min_;
  for (const Period& period : periods_) {
    const bool is_recent = now.time_since_epoch() / kGapPeriod - period.number < std::ssize(periods_);
    if (is_recent) limit = std::max(limit, 2 * period.longest_gap);
  }
  return std::min(limit, election_timeout_);
}

std::optional<Duration> LeaderSilence::TimeLeft(raft::NodeId leader, MonotonicTime now) const {
  const Duration limit = Limit(now);
  if (leader == raft::kNobody || leader != leader_.from || limit == election_timeout_) return std::nullopt;
  return leader_.at + limit - now;
}

void LeaderSilence::Suspect() { suspect_ = std::exchange(leader_, {}); }

}  // namespace regent::server
