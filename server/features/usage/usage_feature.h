// Plugs the analysis of the store's usage into a member: `regent usage`, and the usage and the charts in the status.
//
// Threads: as in Feature.
#pragma once

#include <functional>
#include <utility>

#include "server/admin/feature.h"
#include "server/features/usage/usage_endpoint.h"
#include "server/features/usage/usage_monitor.h"

namespace regent::server {

class UsageFeature final : public Feature {
 public:
  // The references must outlive the feature, and `loop` must stop before the feature is destroyed.
  struct Parts {
    const storage::StateMachine& store;
    Loop& loop;  // for the scans, at a low priority
    const Metrics& metrics;
    // From any thread:
    std::function<int64_t()> quota_bytes;
    std::function<bool()> has_caught_up;  // before that, the store may show a past that clients must not see
  };

  explicit UsageFeature(Parts parts) : parts_(std::move(parts)) {}

  void AddRoutes(Routes& routes) override;
  void OnReady() override { monitor_.Start(); }
  StatusSection Describe(const ClusterStatus& status, StatusForm form) override;

 private:
  const Parts parts_;
  UsageScanner scanner_{parts_.store, parts_.loop};
  UsageEndpoint endpoint_{scanner_, parts_.loop, parts_.quota_bytes};
  UsageMonitor monitor_{{parts_.store, scanner_, parts_.loop, parts_.metrics, parts_.quota_bytes}};
};

}  // namespace regent::server
