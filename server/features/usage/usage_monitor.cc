#include "server/features/usage/usage_monitor.h"

#include <algorithm>
#include <cstdlib>

#include "server/base/kubernetes/event_guard.h"
#include "storage/state/quota.h"

namespace regent::server {
namespace {

constexpr size_t kResourcesShown = 8;
constexpr int64_t kOutdatedByOneIn = 20;

bool IsCurrent(const StoreUsage& usage, const storage::View& view) {
  return usage.revision == view.revision().value && usage.compacted == view.compacted().value;
}

}  // namespace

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
