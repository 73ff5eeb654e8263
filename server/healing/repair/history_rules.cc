#include "server/healing/repair/history_rules.h"

#include <algorithm>
#include <ranges>

#include "api/contract/limits.h"

namespace regent::server {
namespace {

constexpr Duration kRevisionNoteInterval = std::chrono::seconds(5);

int64_t BytesAbove(const HistoryFacts& facts, int percent) {
  return facts.used_bytes - facts.quota_bytes / 100 * percent;
}

// The bytes that should be freed from history that is not recent.
int64_t WantedOfOldHistory(const HistoryFacts& facts) {
  return facts.quota_bytes > 0 && BytesAbove(facts, 80) >= 0 ? BytesAbove(facts, 70) : 0;
}

// The bytes that must be freed, even from recent history.
int64_t WantedOfAnyHistory(const HistoryFacts& facts) {
  if (facts.quota_bytes <= 0) return 0;
  if (facts.alarm == SpaceAlarmAge::kNone) return BytesAbove(facts, 95) >= 0 ? BytesAbove(facts, 85) : 0;
  const int64_t free_bytes = facts.quota_bytes - facts.used_bytes;
  return std::max({int64_t{0}, BytesAbove(facts, 85), 2 * facts.request_bytes_max - free_bytes});
}

// A full disk may be much smaller than the quota.
int64_t LeastGain(const HistoryFacts& facts) {
  const int64_t quota = facts.quota_bytes > 0 ? facts.quota_bytes : api::kQuotaBytesDefault;
  const bool lasts = facts.alarm == SpaceAlarmAge::kLasting;
  return std::max<int64_t>((lasts ? std::min<int64_t>(quota, api::kQuotaBytesDefault) : quota) / 100, 1);
}

bool EndsAlarm(const HistoryFacts& facts, int64_t freed_bytes) {
  const int64_t limit = AlarmEndsBelow(facts.quota_bytes);
  return facts.alarm != SpaceAlarmAge::kNone && facts.used_bytes >= limit && facts.used_bytes - freed_bytes < limit;
}

}  // namespace

void RevisionTimes::Note(MonotonicTime now, int64_t revision) {
  if (recent_.empty() || now - recent_.back().at >= kRevisionNoteInterval) recent_.push_back({now, revision});
  for (; now - recent_.front().at >= kRecentHistory; recent_.pop_front()) old_revision_ = recent_.front().revision;
}

bool NeedsSpace(const HistoryFacts& facts) {
  return WantedOfOldHistory(facts) > 0 || WantedOfAnyHistory(facts) > 0 ||
         (facts.alarm == SpaceAlarmAge::kLasting && facts.used_bytes >= LeastGain(facts));
}

std::optional<HistoryCut> ChooseHistoryCut(const HistoryFacts& facts, absl::FunctionRef<int64_t(int64_t)> freed_by) {
  const int64_t old_revision = std::min(facts.old_revision, facts.revision);
  const int64_t old_bytes = freed_by(old_revision), all_bytes = freed_by(facts.revision);
  int64_t bytes =
      std::max(std::min(WantedOfOldHistory(facts), old_bytes), std::min(WantedOfAnyHistory(facts), all_bytes));
  if (facts.alarm == SpaceAlarmAge::kLasting)
    bytes = std::max(bytes, old_bytes >= LeastGain(facts) ? old_bytes : all_bytes);
  if (bytes < LeastGain(facts) && !EndsAlarm(facts, bytes)) return std::nullopt;
  const int64_t revision = *std::ranges::partition_point(std::views::iota(int64_t{0}, facts.revision + 1),
                                                         [&](int64_t at) { return freed_by(at) < bytes; });
  return HistoryCut{.revision = revision, .freed_bytes = freed_by(revision), .takes_recent = revision > old_revision};
}

}  // namespace regent::server
