// Keeps the last fifth of the quota free of Kubernetes events, so that a flood of them does not stop leader election and node
// heartbeats. It needs the settings healing=on and event-guard=on. All functions are pure.
//
// The member that receives a write decides by its own quota, before the log, and raises no alarm. An update of an event is
// refused like a new one, because it adds as much to the history. Leases are granted, because their use is not known yet.
//
// The error is api::ErrEventRefused. etcd's client does not retry its code, kube-apiserver passes it on as the status 500
// without Retry-After, and the event recorders of client-go then drop the event.
#pragma once

#include <cstdint>

#include "api/contract/requests.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {

bool IsEventGuardOn(const storage::ClusterSettings& settings);

// Whether the store has reached 80% of the quota. The arguments are those of storage::FitsQuota.
bool IsTooFullForEvents(int64_t logical_bytes, int64_t quota_bytes);

// Whether the request may put an event, under any --etcd-prefix, and can neither put another key nor delete any.
bool WritesOnlyEvents(const api::WriteRequest& request);

}  // namespace regent::server
