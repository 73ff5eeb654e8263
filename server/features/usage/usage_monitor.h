// Keeps the usage for the status and its page: the samples of the last hour, and the last scan by resource.
//
// Readers need no login, so they never wait for a scan, and cannot cause many. A scan starts only if the store has changed, if
// the rest after the last one is over, and if one of these holds:
//
//   * The page is read.
//   * The store is nearly full, and the status is read.
//   * The store is nearly full, and its size differs from that of the last scan by a twentieth. So the first reader
//     already gets the largest groups.
//
// Owner: the usage loop. The public functions may be called from any thread.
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
  static constexpr int kRest = 100;  // times as long as the last scan worked
  static constexpr std::chrono::seconds kRestMin{10};
  static constexpr std::chrono::minutes kRestAfterFailure{10};
  static constexpr size_t kSamplesMax = std::chrono::hours(1) / kActivityInterval;

  struct Parts {
    const storage::StateMachine& store;
    UsageScanner& scanner;
    Loop& loop;
    const Metrics& metrics;
    std::function<int64_t()> quota_bytes;  // from any thread
  };

  explicit UsageMonitor(Parts parts) : parts_(std::move(parts)) {}

  // Begins to take samples. Call it once, when the log is replayed, because replayed writes count in the metrics.
  void Start();

  UsageStatus Read(UsageReader reader);  // does not block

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
