#include "server/features/usage/usage_monitor.h"

#include <algorithm>
#include <cstdlib>

#include "server/base/kubernetes/event_guard.h"
#include "server/base/runtime/metrics.h"
#include "storage/state/quota.h"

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

constexpr size_t kResourcesShown = 8;
constexpr int64_t kOutdatedByOneIn = 20;

bool IsCurrent(const StoreUsage& usage, const storage::View& view) {
  return usage.revision == view.revision().value && usage.compacted == view.compacted().value;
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

void UsageMonitor::Start() { SampleAfter(ReadActivity(parts_.metrics, parts_.loop.Now())); }

UsageStatus UsageMonitor::Read(UsageReader reader) {
  const std::shared_ptr<const storage::View> view = parts_.store.view();
  UsageStatus status{.used_bytes = static_cast<uint64_t>(storage::kEmptyStoreBytes + view->logical_size()),
                     .is_nearly_full = IsTooFullForEvents(view->logical_size(), parts_.quota_bytes())};
  MonotonicTime scanned_at;
  {
    const MutexLock lock(mutex_);
    status.resources = resources_;
    status.has_failed = has_failed_;
    scanned_at = scanned_at_;
    if (reader == UsageReader::kPage) status.activity.assign(samples_.begin(), samples_.end());
  }
  if (status.resources != nullptr) {
    if (IsCurrent(*status.resources, *view)) return status;
    status.age = std::chrono::ceil<std::chrono::seconds>(parts_.loop.Now() - scanned_at);
  }
  if (reader == UsageReader::kPage || status.is_nearly_full) ScanIfAllowed();
  return status;
}

void UsageMonitor::SampleAfter(const ActivityTotals& before) {
  parts_.loop.PostAfter(kActivityInterval, [this, before] {
    const ActivityTotals totals = ReadActivity(parts_.metrics, parts_.loop.Now());
    const int64_t logical_bytes = parts_.store.view()->logical_size();
    const int64_t used = storage::kEmptyStoreBytes + logical_bytes;
    int64_t scanned = 0;
    {
      const MutexLock lock(mutex_);
      if (samples_.size() == kSamplesMax) samples_.pop_front();
      samples_.push_back(ActivityBetween(before, totals, used));
      if (resources_ != nullptr) scanned = static_cast<int64_t>(resources_->used_bytes);
    }
    if (IsTooFullForEvents(logical_bytes, parts_.quota_bytes()) && std::abs(used - scanned) >= used / kOutdatedByOneIn)
      ScanIfAllowed();
    SampleAfter(totals);
  });
}

// From any thread.
void UsageMonitor::ScanIfAllowed() {
  const MonotonicTime now = parts_.loop.Now();
  {
    const MutexLock lock(mutex_);
    if (now < rests_until_) return;
    rests_until_ = MonotonicTime::max();
  }
  parts_.loop.Post([this] { Scan(); });
}

void UsageMonitor::Scan() {
  const auto keep = [this, begun = parts_.loop.Now()](absl::StatusOr<StoreUsage> usage, Duration work) {
    const MonotonicTime now = parts_.loop.Now();
    const MutexLock lock(mutex_);
    has_failed_ = !usage.ok();
    resources_ = has_failed_ ? nullptr : std::make_shared<const StoreUsage>(*std::move(usage));
    scanned_at_ = begun;
    rests_until_ = now + std::max<Duration>(has_failed_ ? kRestAfterFailure : kRestMin, kRest * work);
  };
  job_ = parts_.scanner.Start({.groups = kResourcesShown, .keys = 0}, keep);
}

}  // namespace regent::server
