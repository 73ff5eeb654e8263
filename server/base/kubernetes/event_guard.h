// The *event guard* keeps a flood of Kubernetes Event objects from filling the storage quota, which would also stop
// leader election and node heartbeats. From 80% of the quota on, a member refuses writes that only put events. The
// guard needs the cluster settings healing=on and event-guard=on. These pure functions make the decision.
//
// The member that receives a write decides by its own quota, before the write enters Raft's log, and raises no alarm.
// An update of an event is refused like a new event, because it adds as much to the history. Leases are still granted,
// because it is not yet known which keys will use them.
//
// The error is api::ErrEventRefused. etcd's client does not retry its code, kube-apiserver passes it on as the status
// 500 without Retry-After, and the event recorders of client-go then drop the event.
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
