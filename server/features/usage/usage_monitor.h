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
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"
#include "server/features/usage/usage_scanner.h"
#include "server/features/usage/usage_status.h"

namespace regent::server {

struct Metrics;

// Computes the data points for the status page's charts of the last hour: write rate, write latency, disk sync time and
// store size. The server's metrics are cumulative, so a sample is the difference between two readings of them.

// One reading of the metrics. All figures are totals since the start of the process.
struct ActivityTotals {
  // The number of operations, and the sum of their durations.
  struct Times {
    uint64_t count = 0;
    double seconds = 0;
  };
  MonotonicTime at;     // the time of the reading
  uint64_t writes = 0;  // puts and delete requests that this member has applied
  Times requests;       // successful Put, DeleteRange and Txn requests
  Times syncs;          // syncs of Raft's log
};

ActivityTotals ReadActivity(const Metrics& metrics, MonotonicTime now);

// Returns the rates and means between two readings. `used_bytes`, the size of the store, is copied into the sample.
// REQUIRES: `after` is later than `before`.
ActivitySample ActivityBetween(const ActivityTotals& before, const ActivityTotals& after, int64_t used_bytes);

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
