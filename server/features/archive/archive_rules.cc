#include "server/features/archive/archive_rules.h"

#include <algorithm>
#include <cmath>

namespace regent::server {
namespace {

constexpr double kAgreeingSeconds = 5;
constexpr int64_t kIntervalsBetweenBases = 10;

}  // namespace

std::optional<double> ChooseTime(double own, std::optional<double> bucket, int64_t last_restore_point) {
  if (bucket.has_value()) return std::abs(own - *bucket) <= kAgreeingSeconds ? own : *bucket;
  const double step = own - static_cast<double>(last_restore_point);
  if (last_restore_point == 0 || (step >= -kAgreeingSeconds && step <= kTimeStepMax)) return own;
  return std::nullopt;
}

// The servers of one bucket may differ by a second, and the time should not jitter.
double BucketTime(int64_t shown, double took, double assumed) {
  const double latest = static_cast<double>(shown) + 1 + took;
  return static_cast<double>(shown) - 1 <= assumed && assumed <= latest + 1 ? assumed : latest;
}

StoredLogs CompleteLogs(const std::vector<storage::Series>& listed) {
  StoredLogs logs;
  for (const storage::Series& log : listed) {
    if (log.is_complete) logs.emplace(log.id.restore_point.number, log);
  }
  return logs;
}

storage::RestorePoint Follow(storage::RestorePoint from, const StoredLogs& logs) {
  for (auto log = logs.upper_bound(from.number); log != logs.end() && log->second.id.restore_point.Follows(from); ++log)
    from = log->second.id.restore_point;
  return from;
}

void AddLogs(StoredLogs& logs, storage::ArchiveProgress& progress) {
  if (progress.restorable.number == 0) return;
  const auto first = logs.upper_bound(progress.restorable.number);
  progress.restorable = Follow(progress.restorable, logs);
  const auto end = logs.upper_bound(progress.restorable.number);
  for (auto log = first; log != end; ++log) progress.log_bytes += log->second.bytes;
  logs.erase(logs.begin(), end);
}

void AddBase(const storage::Series& base, StoredLogs& logs, storage::ArchiveProgress& progress) {
  const storage::RestorePoint& restore_point = base.id.restore_point;
  std::vector<storage::ArchiveHole>& holes = progress.holes;
  if (progress.restorable.number < restore_point.number) {
    if (progress.restorable.number != 0) holes.push_back({progress.restorable, restore_point});
    progress.restorable = restore_point;
  }
  if (holes.size() > kHolesMax) {
    holes[1].from = holes[0].from;
    holes.erase(holes.begin());
  }
  progress.base = restore_point;
  progress.checked = restore_point;
  progress.base_bytes = base.bytes;
  progress.log_bytes = 0;
  if (progress.oldest == 0) progress.oldest = restore_point.time;
  AddLogs(logs, progress);
}

void Reconcile(const std::vector<storage::Series>& bases, StoredLogs& logs, storage::ArchiveProgress& progress) {
  if (progress.restorable.number != 0)
    progress.restorable = std::min(progress.restorable, Follow(progress.checked, logs));
  AddLogs(logs, progress);
  bool has_base = false;
  for (const storage::Series& base : bases) {
    if (!base.is_complete) continue;
    if (base.id.restore_point.number > progress.base.number) AddBase(base, logs, progress);
    has_base = has_base || base.id.restore_point == progress.base;
  }
  if (!has_base) progress.restorable = {};
  progress.checked = std::max(progress.checked, progress.restorable);
}

std::optional<storage::Series> FindForeign(const std::vector<storage::Series>& listed,
                                           const storage::ArchiveState& state, OwnRestorePoint own) {
  std::map<uint64_t, storage::RestorePoint> seen;
  for (const storage::RestorePoint& restore_point :
       {state.progress.base, state.progress.checked, state.progress.restorable})
    seen.emplace(restore_point.number, restore_point);
  for (const storage::Series& series : listed) {
    const storage::RestorePoint& restore_point = series.id.restore_point;
    const storage::RestorePoint& expected =
        seen.emplace(restore_point.number, own(restore_point.number).value_or(restore_point)).first->second;
    if (restore_point.number > state.newest.restore_point.number || restore_point != expected) return series;
    if (const auto before = seen.find(restore_point.number - 1);
        before != seen.end() && !restore_point.Follows(before->second))
      return series;
  }
  return std::nullopt;
}

bool IsBaseDue(const storage::ArchiveProgress& progress, const storage::ArchiveSettings& settings,
               uint64_t log_bytes_min, int64_t now) {
  const int64_t age = std::abs(now - progress.base.time);
  if (age < kIntervalsBetweenBases * settings.interval_seconds) return false;
  return age >= std::min(7 * kDaySeconds, settings.keep_seconds / 4) ||
         progress.log_bytes > std::max(progress.base_bytes, log_bytes_min);
}

std::optional<storage::RestorePoint> FirstKept(const std::vector<storage::RestorePoint>& bases, int64_t keep_seconds,
                                               int64_t now) {
  int64_t age = 0;
  int64_t later = now;
  for (auto base = bases.rbegin(); base != bases.rend(); ++base) {
    if (const int64_t step = later - base->time; step > 0 && step <= kTimeStepMax) age += step;
    later = base->time;
    if (base != bases.rbegin() && std::min(age, now - base->time) > keep_seconds) return *base;
  }
  return std::nullopt;
}

}  // namespace regent::server
