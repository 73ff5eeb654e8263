#include "server/healing/health/store_waits.h"

#include <algorithm>
#include <utility>

namespace regent::server {
namespace {

constexpr Duration kIdleProbeInterval = std::chrono::seconds(1);
constexpr Duration kSlowApply = std::chrono::milliseconds(500);  // a store's compactions cause shorter waits
constexpr int kWatchHangsAfter = 2;                              // E; many watchers on one member cause shorter waits
constexpr int kWaitRemembered = 3;

}  // namespace

StoreWaits::StoreWaits(Replica& replica)
    : replica_(replica),
      clock_(replica.options.heartbeat_interval, replica.options.heartbeat_interval),
      applies_(kSlowApply),
      pauses_(std::max<Duration>(kSlowApply, replica.options.election_timeout / 2)) {}

void StoreWaits::Tick(bool is_own_fault) {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  const MonotonicTime awake = clock_.Read(now);
  pauses_.Add(now, now - std::exchange(ticked_at_, now).value_or(now) - replica_.options.heartbeat_interval);
  const uint64_t commit = replica_.driver.commit();
  const bool sends =
      std::exchange(probed_commit_, commit) != commit || replica_.applier.applied().value < commit || now >= probe_at_;
  if (sends) probe_at_ = now + kIdleProbeInterval;
  if (const std::optional<Duration> took = Advance(apply_, replica_.seams.apply_loop, awake, sends))
    applies_.Add(now, *took);
  Advance(watch_, replica_.seams.watch_loop, awake, sends);
  const bool watch_hangs = watch_.age >= kWatchHangsAfter * replica_.options.election_timeout;
  oldest_ = std::max({apply_.age, watch_hangs ? watch_.age : Duration::zero(), LookAtReads(awake)});
  if (is_own_fault || now >= forget_at_) remembered_ = Duration::zero();
  // Waits that recur must not be forgotten in between, or a member that is just as slow would seem to be the only one.
  if (2 * oldest_ <= remembered_) return;
  remembered_ = std::max(remembered_, oldest_);
  forget_at_ = now + kWaitRemembered * remembered_ + replica_.options.heartbeat_interval;
}

std::optional<Duration> StoreWaits::Advance(Probe& probe, Loop& loop, MonotonicTime awake, bool sends) {
  if (probe.waits.load()) {
    probe.age = awake - probe.since.value_or(awake);
    return std::nullopt;
  }
  const Duration age = std::exchange(probe.age, Duration::zero());
  const bool has_ended = std::exchange(probe.since, sends ? std::optional(awake) : std::nullopt).has_value();
  probe.waits.store(sends);
  if (sends) loop.Post([&probe] { probe.waits.store(false); });
  return has_ended ? std::optional(age) : std::nullopt;
}

Duration StoreWaits::LookAtReads(MonotonicTime awake) {
  const NodeOptions& options = replica_.options;
  if (options.running_reads == nullptr) return Duration::zero();
  const std::map<uint64_t, MonotonicTime> before = std::exchange(reads_, {});
  Duration longest{0};
  for (const uint64_t read : options.running_reads()) {
    const auto known = before.find(read);
    const MonotonicTime since = reads_[read] = known == before.end() ? awake : known->second;
    longest = std::max(longest, awake - since);
  }
  if (longest < options.disk_stall_max) return longest;
  reads_.clear();
  options.on_fatal("the store's disk has not responded for too long");
  return longest;
}

Duration StoreWaits::Reported() const {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  return std::max({remembered_, applies_.Usual(now), pauses_.Usual(now)});
}

}  // namespace regent::server
