#include "server/node/lease_keeper.h"

#include <algorithm>

#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"

namespace regent::server {
namespace {

// Leases that expire within this time are revoked together.
constexpr Duration kExpiryGranularity = std::chrono::milliseconds(50);
constexpr Duration kEndAgain = std::chrono::milliseconds(500);
constexpr int kDeadlinesPerSlice = 1000;

// After a command that took less than kCommandQuick the next one has twice the size, after more than kCommandSlow half.
constexpr Duration kCommandQuick = std::chrono::milliseconds(2);
constexpr Duration kCommandSlow = std::chrono::milliseconds(8);
constexpr Duration kRestMax = std::chrono::milliseconds(20);

}  // namespace

LeaseKeeper::LeaseKeeper(Loop& loop, Metrics& metrics, Options options, const NodeMutants& mutants, Expire expire)
    : loop_(loop),
      metrics_(metrics),
      options_(options),
      mutants_(mutants),
      expire_(std::move(expire)),
      leases_per_command_(options.revokes_max) {}

void LeaseKeeper::Start(const std::vector<storage::LeaseInfo>& leases) {
  for (const storage::LeaseInfo& info : leases) {
    Lease& lease = leases_[info.id];
    lease.ttl = info.ttl;
    SetDeadline(info.id, lease, loop_.Now() + TimeToLive(info.ttl));
  }
}

void LeaseKeeper::Lead(raft::Term term) {
  leading_ = term;
  ForgetExpiry();
  if (!PLANTED(mutants_.keep_deadlines_when_leading)) {
    ++leadership_;
    leading_since_ = loop_.Now();
  }
  StartTimer();
}

void LeaseKeeper::Follow() {
  if (!PLANTED(mutants_.expire_when_deposed)) leading_.reset();
  ForgetExpiry();
  FailWaiters(api::ErrLeaderChanged());
}

void LeaseKeeper::SetFrozen(bool is_frozen) {
  is_frozen_ = is_frozen;
  if (!leading_.has_value()) return;
  Lead(*leading_);
  FailWaiters(api::ErrLeaderChanged());
}

void LeaseKeeper::Replace(const std::vector<storage::LeaseInfo>& leases) {
  CHECK(!leading_.has_value() || PLANTED(mutants_.expire_when_deposed)) << "the leader's store was replaced";
  leases_.clear();
  deadlines_.clear();
  awaited_.clear();
  Start(leases);
}

void LeaseKeeper::OnChanges(const std::vector<storage::LeaseChange>& changes) {
  for (const storage::LeaseChange& change : changes) {
    if (change.kind == storage::LeaseChange::Kind::kGranted) {
      const auto [at, added] = leases_.try_emplace(change.id);
      CHECK(added) << "lease " << change.id.value << " was granted twice";
      at->second.ttl = change.ttl;
      SetDeadline(change.id, at->second, loop_.Now() + TimeToLive(change.ttl));
      continue;
    }
    const auto found = leases_.find(change.id);
    CHECK(found != leases_.end()) << "lease " << change.id.value << " was revoked and never granted";
    Lease lease = std::move(found->second);
    leases_.erase(found);
    awaited_.erase(change.id);
    deadlines_.erase({lease.deadline, change.id});
    if (lease.expired) metrics_.debugging_server_lease_expired_total.Increment();
    for (Waiter& waiter : lease.waiters) waiter.done(api::LeaseKeepAliveResult{.revision = waiter.revision, .ttl = 0});
  }
  StartTimer();
}

void LeaseKeeper::Extend(api::LeaseId id) {
  const auto found = leases_.find(id);
  if (found == leases_.end() || HasExpired(found->second)) return;
  SetDeadline(id, found->second, loop_.Now() + TimeToLive(found->second.ttl));
}

void LeaseKeeper::Renew(api::LeaseId id, api::Revision revision, api::Done<api::LeaseKeepAliveResult> done) {
  const auto found = leases_.find(id);
  if (found == leases_.end()) {
    return done(api::LeaseKeepAliveResult{.revision = revision, .ttl = PLANTED(mutants_.renew_ended_lease) ? 1 : 0});
  }
  Lease& lease = found->second;
  if (HasExpired(lease)) {
    awaited_.insert(id);
    lease.waiters.push_back({revision, std::move(done)});
    return;
  }
  SetDeadline(id, lease, loop_.Now() + TimeToLive(lease.ttl));
  metrics_.debugging_lease_renewed_total.Increment();
  done(api::LeaseKeepAliveResult{.revision = revision, .ttl = lease.ttl, .is_final = !is_frozen_});
}

std::optional<LeaseKeeper::Remaining> LeaseKeeper::TimeLeft(api::LeaseId id) const {
  const auto found = leases_.find(id);
  if (found == leases_.end()) return std::nullopt;
  const Duration left = DeadlineOf(found->second) - loop_.Now();
  const int64_t seconds = std::chrono::duration_cast<std::chrono::seconds>(left).count();
  return Remaining{.ttl = std::max<int64_t>(seconds, 0), .granted_ttl = found->second.ttl};
}

std::vector<api::LeaseId> LeaseKeeper::ByExpiry() const {
  std::vector<std::pair<MonotonicTime, api::LeaseId>> deadlines;
  deadlines.reserve(leases_.size());
  for (const auto& [id, lease] : leases_) {
    deadlines.emplace_back(lease.expired ? MonotonicTime::min() : DeadlineOf(lease), id);
  }
  std::sort(deadlines.begin(), deadlines.end());
  std::vector<api::LeaseId> ids;
  ids.reserve(deadlines.size());
  for (const auto& [deadline, id] : deadlines) ids.push_back(id);
  return ids;
}

// The longest lease that the contract allows, 9,000,000,000 s, still fits: steady_clock counts nanoseconds up to
// 9,223,372,036 s, of which the machine's uptime is already used.
Duration LeaseKeeper::TimeToLive(int64_t ttl) const {
  const std::chrono::seconds full(std::min<int64_t>(ttl, api::kLeaseTtlSecondsMax));
  return PLANTED(mutants_.lease_expires_early) ? Duration(full) / 2 : Duration(full);
}

// A deadline from before this leadership was counted from an earlier time, so it cannot be later than the new one.
MonotonicTime LeaseKeeper::DeadlineOf(const Lease& lease) const {
  if (is_frozen_) return loop_.Now() + TimeToLive(lease.ttl);
  if (lease.leadership == leadership_) return lease.deadline;
  return leading_since_ + TimeToLive(lease.ttl) + options_.election_timeout;
}

bool LeaseKeeper::HasExpired(const Lease& lease) const {
  return leading_.has_value() && (lease.expired || DeadlineOf(lease) <= loop_.Now());
}

void LeaseKeeper::SetDeadline(api::LeaseId id, Lease& lease, MonotonicTime deadline) {
  deadlines_.erase({lease.deadline, id});
  lease.deadline = deadline;
  lease.leadership = leadership_;
  deadlines_.emplace(deadline, id);
}

void LeaseKeeper::StartTimer() {
  if (!leading_.has_value() || stopped_ || deadlines_.empty()) return;
  const MonotonicTime due = deadlines_.begin()->first + kExpiryGranularity;
  if (timer_ != Loop::TimerId::kNone) {
    if (timer_due_ <= due) return;  // the timer restarts itself
    loop_.Cancel(timer_);
  }
  timer_due_ = due;
  timer_ = loop_.PostAfter(std::max(due - loop_.Now(), Duration::zero()), [this] {
    timer_ = Loop::TimerId::kNone;
    ExpireDue();
    StartTimer();
  });
}

void LeaseKeeper::ExpireDue() {
  if (!leading_.has_value() || stopped_) return;
  const MonotonicTime now = loop_.Now();
  for (int i = 0; i < kDeadlinesPerSlice && !deadlines_.empty() && deadlines_.begin()->first <= now; ++i) {
    const api::LeaseId id = deadlines_.begin()->second;
    Lease& lease = leases_.at(id);
    const MonotonicTime deadline = DeadlineOf(lease);
    if (deadline > now) {
      SetDeadline(id, lease, deadline);
      continue;
    }
    deadlines_.erase(deadlines_.begin());
    lease.expired = true;
    to_end_.push_back(id);
  }
  ProposeEnds();
}

void LeaseKeeper::ProposeEnds() {
  if (!leading_.has_value() || stopped_ || resting_ || !ending_.empty()) return;
  while (!to_end_.empty() && ending_.size() < leases_per_command_) {
    const auto found = leases_.find(to_end_.front());
    if (found != leases_.end() && found->second.expired) ending_.push_back(found->first);
    to_end_.pop_front();
  }
  if (ending_.empty()) return;
  proposed_ = loop_.Now();
  expire_(*leading_, ending_, [this, command = ++command_](const absl::Status& status) { OnEnded(command, status); });
}

void LeaseKeeper::OnEnded(uint64_t command, const absl::Status& status) {
  if (command != command_ || ending_.empty()) return;  // from an earlier leadership
  const std::vector<api::LeaseId> leases = std::exchange(ending_, {});
  const Duration took = loop_.Now() - proposed_;
  if (took < kCommandQuick) leases_per_command_ = std::min(2 * leases_per_command_, options_.revokes_max);
  if (took > kCommandSlow) leases_per_command_ = std::max<size_t>(leases_per_command_ / 2, 1);
  if (status.ok()) return RestFor(std::min(took, kRestMax));
  // The command was refused, or its outcome is unknown: retry with the leases that still exist.
  to_end_.insert(to_end_.begin(), leases.begin(), leases.end());
  RestFor(kEndAgain);
}

void LeaseKeeper::RestFor(Duration rest) {
  if (rest == Duration::zero() || to_end_.empty()) return ProposeEnds();
  resting_ = true;
  loop_.PostAfter(rest, [this] {
    resting_ = false;
    ProposeEnds();
  });
}

// Drops the revocations of an earlier leadership.
void LeaseKeeper::ForgetExpiry() {
  to_end_.insert(to_end_.end(), ending_.begin(), ending_.end());
  ending_.clear();
  ++command_;
  for (const api::LeaseId id : std::exchange(to_end_, {})) {
    const auto found = leases_.find(id);
    if (found == leases_.end() || !std::exchange(found->second.expired, false)) continue;
    deadlines_.emplace(found->second.deadline, id);
  }
}

void LeaseKeeper::Stop(const absl::Status& status) {
  stopped_ = true;
  FailWaiters(status);
}

void LeaseKeeper::FailWaiters(const absl::Status& status) {
  for (const api::LeaseId id : std::exchange(awaited_, {})) {
    for (Waiter& waiter : std::exchange(leases_.at(id).waiters, {})) waiter.done(status);
  }
}

}  // namespace regent::server
