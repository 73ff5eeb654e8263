#include "server/members/slow_disk.h"

#include <utility>

#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "raft/quorum.h"

namespace regent::server {
namespace {

constexpr Duration kHungAfter = std::chrono::seconds(1);
constexpr Duration kSeriesMin = std::chrono::seconds(3);  // so that the others have reported their own slow writes
constexpr int kSeriesWritesMin = 3;
constexpr Duration kSeriesCounts = std::chrono::seconds(1);  // after its last write
constexpr int kSlowerThanOthers = 4;
constexpr Duration kSoundAfter = std::chrono::seconds(30);
constexpr int kHandOverAgain = 5;  // E

// A member without a recent write has the step 0.
bool QuorumIsFaster(const DiskFacts& facts, Duration own, Duration step_min) {
  return raft::ReachedByQuorum(facts.configuration, [&](raft::NodeId id) -> uint64_t {
           const std::optional<std::chrono::microseconds> step = facts.step_of(id);
           return step.has_value() && *step >= step_min && kSlowerThanOthers * *step <= own ? 1 : 0;
         }) > 0;
}

}  // namespace

bool IsDiskSlow(const DiskFacts& facts, MonotonicTime now) {
  const bool is_hung = facts.writing_for >= kHungAfter && facts.lacks_committed;
  if (is_hung && QuorumIsFaster(facts, facts.writing_for, Duration::zero())) return true;
  const std::optional<StepTimes::SlowSeries>& series = facts.series;
  return series.has_value() && series->steps >= kSeriesWritesMin && series->ended - series->begun >= kSeriesMin &&
         now - series->ended <= kSeriesCounts && QuorumIsFaster(facts, series->shortest, Duration(1));
}

void SlowDisk::Tick() {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  is_slow_now_ = Measure(now);
  if (is_slow_now_) {
    if (!std::exchange(slow_at_, now).has_value()) Announce();
    return HandOver(now);
  }
  if (!slow_at_.has_value() || now - *slow_at_ < kSoundAfter || !reports_.Judge({replica_.options.member_id}).able)
    return;
  slow_at_.reset();
  Announce();
}

// A member that catches up after its start makes large writes.
bool SlowDisk::Measure(MonotonicTime now) const {
  if (!replica_.ready.load()) return false;
  const RaftDriver& driver = replica_.driver;
  const auto step_of = [this](raft::NodeId id) -> std::optional<std::chrono::microseconds> {
    const MemberReports::Judgement other = reports_.Judge(id);
    return other.able && id.value != replica_.options.member_id ? std::optional(other.step) : std::nullopt;
  };
  return IsDiskSlow({.configuration = driver.configuration(),
                     .writing_for = driver.StepAge(),
                     .lacks_committed = driver.committed().index > driver.persisted().index,
                     .series = driver.step_times().slow_series(),
                     .step_of = step_of},
                    now);
}

void SlowDisk::Announce() const {
  LOG_IF(WARNING, holds_up_clients()) << "this member's disk is much slower than those of the others";
  LOG_IF(INFO, !holds_up_clients()) << "this member's disk keeps up with those of the others again";
  replica_.seams.metrics.regent_slow_disk.Set(holds_up_clients() ? 1 : 0);
  if (replica_.options.on_slow_disk) replica_.options.on_slow_disk(holds_up_clients());
}

void SlowDisk::HandOver(MonotonicTime now) {
  const NodeOptions& options = replica_.options;
  if (replica_.driver.role() != raft::Role::kLeader || now < hand_over_at_ || replica_.stopping.load()) return;
  if (PLANTED(options.mutants.lead_with_stalled_disk)) return;
  hand_over_at_ = now + kHandOverAgain * options.election_timeout;
  LOG(WARNING) << "this leader hands over because of its slow disk";
  replica_.HandOver([] {});
}

}  // namespace regent::server
