#include "server/healing/repair/history_trimmer.h"

#include <memory>
#include <string>

#include "server/base/runtime/json_log.h"
#include "storage/cluster/move_rows.h"
#include "storage/mvcc/compaction.h"
#include "storage/state/quota.h"

namespace regent::server {
namespace {

constexpr int kAlarmLastsAfter = 30;  // election timeouts

// On the apply loop. Updates `facts`, because the store may have changed since the raft loop has looked.
std::optional<HistoryCut> ChooseCutIn(const storage::View& view, HistoryFacts& facts) {
  const std::shared_ptr<const storage::Rows> rows = view.Freeze();
  std::string row;
  if (rows == nullptr || !rows->Get(storage::kCountersRow, &row)) return std::nullopt;
  const storage::Counters counters = storage::DecodeCounters(row);
  facts.used_bytes = storage::kEmptyStoreBytes + view.logical_size();
  facts.revision = counters.revision;
  return ChooseHistoryCut(facts, [&](int64_t at) { return storage::FreedByCompaction(at, *rows, counters); });
}

}  // namespace

void HistoryTrimmer::Observe(bool has_alarm) {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  times_.Note(now, replica_.seams.state_machine.view()->revision().value);
  alarm_since_ = has_alarm ? std::optional(alarm_since_.value_or(now)) : std::nullopt;
}

void HistoryTrimmer::Trim(int64_t quota_bytes) {
  HistoryFacts facts{.used_bytes = storage::kEmptyStoreBytes + replica_.applier.logical_bytes(),
                     .quota_bytes = quota_bytes,
                     .request_bytes_max = static_cast<int64_t>(replica_.options.request_bytes_max),
                     .alarm = AlarmAge(),
                     .old_revision = times_.old_revision()};
  if (is_busy_ || !NeedsSpace(facts)) return;
  if (const auto move = replica_.seams.state_machine.move_record(); move != nullptr && !move->state.TakesWrites())
    return;
  is_busy_ = true;
  replica_.seams.apply_loop.Post([this, facts, term = replica_.driver.term()]() mutable {
    const std::optional<HistoryCut> cut = ChooseCutIn(*replica_.seams.state_machine.view(), facts);
    replica_.seams.raft_loop.Post([this, facts, cut, term] {
      is_busy_ = cut.has_value() && !replica_.stopping.load();
      if (is_busy_) Compact(facts, *cut, term);
    });
  });
}

SpaceAlarmAge HistoryTrimmer::AlarmAge() const {
  if (!alarm_since_.has_value()) return SpaceAlarmAge::kNone;
  const Duration age = replica_.seams.raft_loop.Now() - *alarm_since_;
  return age < kAlarmLastsAfter * replica_.options.election_timeout ? SpaceAlarmAge::kNew : SpaceAlarmAge::kLasting;
}

// The term keeps the decision from taking effect under another leader.
void HistoryTrimmer::Compact(const HistoryFacts& facts, const HistoryCut& cut, uint64_t term) {
  const int64_t from = replica_.seams.state_machine.view()->compacted().value;
  proposer_.ProposeOwn(api::CompactionRequest{.revision = {cut.revision}}, term, [=, this](const absl::Status& status) {
    is_busy_ = false;
    if (!status.ok()) return;  // the next tick decides again
    alarm_since_.reset();
    LOG(WARNING) << (cut.takes_recent ? "compacted the oldest history, perhaps also of the last five minutes, because "
                                        "writes would fail otherwise"
                                      : "compacted the oldest history, because space is running out")
                 << Field("previous-compact-revision", from) << Field("compact-revision", cut.revision)
                 << Field("current-revision", facts.revision) << Field("freed-bytes", cut.freed_bytes)
                 << Field("used-bytes", facts.used_bytes) << Field("quota-size-bytes", facts.quota_bytes);
  });
}

}  // namespace regent::server
