#include "server/features/usage/activity.h"

#include "server/base/runtime/metrics.h"

namespace regent::server {
namespace {

void AddTimes(const Histogram* histogram, ActivityTotals::Times& times) {
  if (histogram == nullptr) return;
  for (size_t i = 0; i <= histogram->upper_bounds().size(); ++i) times.count += histogram->bucket(i);
  times.seconds += histogram->sum();
}

double MeanBetween(const ActivityTotals::Times& before, const ActivityTotals::Times& after) {
  return after.count == before.count
             ? 0
             : (after.seconds - before.seconds) / static_cast<double>(after.count - before.count);
}

}  // namespace

ActivityTotals ReadActivity(const Metrics& metrics, MonotonicTime now) {
  ActivityTotals totals{.at = now, .writes = metrics.mvcc_put_total.value() + metrics.mvcc_delete_total.value()};
  for (const char* kind : {"Put", "DeleteRange", "Txn"})
    AddTimes(metrics.server_request_duration_seconds.Find({"true", kind}), totals.requests);
  AddTimes(&metrics.disk_wal_fsync_duration_seconds, totals.syncs);
  return totals;
}

ActivitySample ActivityBetween(const ActivityTotals& before, const ActivityTotals& after, int64_t used_bytes) {
  const std::chrono::duration<double> time = after.at - before.at;
  return {.writes_per_second = static_cast<double>(after.writes - before.writes) / time.count(),
          .write_seconds = MeanBetween(before.requests, after.requests),
          .sync_seconds = MeanBetween(before.syncs, after.syncs),
          .used_bytes = static_cast<double>(used_bytes)};
}

}  // namespace regent::server
