// What a cluster loses when a member is removed. Pure functions.
#pragma once

#include <cstdint>
#include <string>

#include "server/healing/health/cluster_status.h"

namespace regent::server {

// A sentence if the cluster would lose its high availability, or if a single machine would acknowledge writes from then
// on. Otherwise empty. REQUIRES: `id` is a member.
std::string LossByRemoval(const ClusterStatus& status, uint64_t id);

// A sentence if the cluster would have no quorum after the removal, or if `id` is the only member. Otherwise empty.
// REQUIRES: `id` is a member.
std::string WhyNotRemovable(const ClusterStatus& status, uint64_t id);

// The cluster as it was `before`, without the members other than `id` that are drained or gone `now`. Another command may be
// removing them.
ClusterStatus WithoutLeaving(ClusterStatus before, const ClusterStatus& now, uint64_t id);

}  // namespace regent::server
