#include "server/core/replica/leader_watch.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "glog/logging.h"
#include "raft/quorum.h"
#include "server/base/runtime/json_log.h"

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

LeaderWatch::LeaderWatch(const NodeSeams& seams, const NodeOptions& options, raft::Core& core,
                         std::function<void()> give_up)
    : loop_(seams.raft_loop),
      options_(options),
      core_(core),
      give_up_(std::move(give_up)),
      random_(seams.seed ^ 0x676f6e65),
      clock_(options.heartbeat_interval, Duration(options.heartbeat_interval) / 2),
      silence_(options.heartbeat_interval, options.election_timeout) {}

void LeaderWatch::AfterMessage(raft::NodeId from) { silence_.OnMessage(from, Followed(), clock_.Read(loop_.Now())); }

void LeaderWatch::AfterReport(raft::NodeId from) {
  if (from != Followed()) AfterMessage(from);
}

void LeaderWatch::OnClosed(raft::NodeId peer) {
  silence_.Forget(peer);
  if (peer == Followed()) Suspect(Cause::kClosed);
}

void LeaderWatch::Tick() { Check(/*may_wait=*/true); }

// Without pre-votes, one false alarm would depose the leader.
void LeaderWatch::Check(bool may_wait) {
  const MonotonicTime now = clock_.Read(loop_.Now());
  const std::optional<Duration> left = silence_.TimeLeft(Followed(), now);
  if (!left.has_value() || !options_.raft.pre_vote || !raft::IsVoter(core_.configuration(), core_.id())) return;
  if (*left > Duration::zero()) {
    if (may_wait && *left < options_.heartbeat_interval) loop_.PostAfter(*left, [this] { Check(/*may_wait=*/false); });
    return;
  }
  LOG(WARNING) << "the leader is silent for unusually long"
               << Field("limit-ms", silence_.Limit(now) / std::chrono::milliseconds(1));
  silence_.Suspect();
  Suspect(Cause::kSilent);
}

void LeaderWatch::Suspect(Cause cause) {
  core_.SuspectLeader();
  const auto longest = static_cast<uint64_t>(Duration(options_.heartbeat_interval).count());
  const Duration wait(static_cast<int64_t>(random_.Next() % (longest + 1)));
  loop_.PostAfter(wait, [this, cause, leader = core_.leader(), term = core_.term()] {
    const bool has_spoken = cause == Cause::kSilent && !core_.suspects_leader();
    if (core_.term() == term && core_.leader() == leader && !has_spoken) give_up_();
  });
}

}  // namespace regent::server
