// The usage feature tells operators what fills the store. This class owns the feature's parts and plugs them into a
// member (server/admin/feature.h): it adds the HTTP route for `regent usage`, and contributes the largest Kubernetes
// resources and the charts of the last hour to the status.
//
// Threads: each function is called on the threads that Feature names for that hook.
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
    Loop& loop;  // runs the scans of the store, at a low priority
    const Metrics& metrics;
    // These two are called from any thread:
    std::function<int64_t()> quota_bytes;
    // Whether the member has caught up with the cluster since its start. Until then, the store may show an old state
    // that clients must not see, and the route answers with status 503.
    std::function<bool()> has_caught_up;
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
