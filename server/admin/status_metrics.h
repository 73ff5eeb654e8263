// Updates the metrics about the cluster's availability from its status, before each scrape.
#pragma once

#include <optional>

#include "absl/functional/any_invocable.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/mutex.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

class StatusMetrics {
 public:
  // Both must outlive this object and all pending refreshes.
  StatusMetrics(ClusterControl& control, Metrics& metrics) : control_(control), metrics_(metrics) {}

  // Reads the status, updates the metrics, and calls `done` on a loop of the member. From any thread.
  void Refresh(absl::AnyInvocable<void()> done);

 private:
  void Update(const ClusterStatus& status);
  void CountChanges(const std::vector<api::VotersRequest>& changes);

  ClusterControl& control_;
  Metrics& metrics_;
  Mutex mutex_;
  std::optional<api::VotersRequest> last_counted_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
