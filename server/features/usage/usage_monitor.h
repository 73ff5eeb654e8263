// Caches the usage figures that the status and the HTML status page show: the activity samples of the last hour, and
// the result of the last scan of the store, grouped by Kubernetes resource.
//
// A scan reads the whole store, and anyone may read the status without a login. So readers get the cached result and
// never wait for a scan, and scans are rate-limited. A scan starts only if the store has changed, if the pause (*rest*)
// after the last scan is over, and if one of these holds:
//
//   * The status page is read.
//   * The store is nearly full, and the status is read.
//   * The store is nearly full, and its size has changed by 5% since the last scan. This scan needs no reader, so the
//     result is ready when an operator first reads the status.
//
// Owner: the usage loop (Parts::loop). The public functions may be called from any thread.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "server/base/runtime/mutex.h"
#include "server/features/usage/activity.h"
#include "server/features/usage/usage_scanner.h"

namespace regent::server {

class UsageMonitor {
 public:
  // The pause after a scan is kRest times the scan's working time, but at least kRestMin, or kRestAfterFailure if the
  // scan failed.
  static constexpr int kRest = 100;
  static constexpr std::chrono::seconds kRestMin{10};
  static constexpr std::chrono::minutes kRestAfterFailure{10};
  static constexpr size_t kSamplesMax = std::chrono::hours(1) / kActivityInterval;

  struct Parts {
    const storage::StateMachine& store;
    UsageScanner& scanner;
    Loop& loop;
    const Metrics& metrics;
    std::function<int64_t()> quota_bytes;  // called from any thread
  };

  explicit UsageMonitor(Parts parts) : parts_(std::move(parts)) {}

  // Begins to take samples. Call it once, after the log has been replayed, because replayed writes count in the
  // metrics.
  void Start();

  // Returns the cached figures, and may start a scan for later readers. Does not block.
  UsageStatus Read(UsageReader reader);

 private:
  void SampleAfter(const ActivityTotals& before);
  void ScanIfAllowed();
  void Scan();

  const Parts parts_;
  std::shared_ptr<const UsageScanner::Job> job_;
  Mutex mutex_;
  std::deque<ActivitySample> samples_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const StoreUsage> resources_ ABSL_GUARDED_BY(mutex_);
  bool has_failed_ ABSL_GUARDED_BY(mutex_) = false;
  MonotonicTime scanned_at_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime rests_until_ ABSL_GUARDED_BY(mutex_);  // MonotonicTime::max() during a scan
};

}  // namespace regent::server
