// The sentences and the JSON about usage that the status and `regent usage` share.
#pragma once

#include <string>

#include "server/control/usage_status.h"
#include "server/members/cluster_status.h"
#include "server/runtime/json_object.h"

namespace regent::server {

inline constexpr char kOtherKeys[] = "(other keys)";  // the label of the keys that have no resource

std::string ResourceLabel(const NamedUsage& resource);

// "1.7 GiB of 2.0 GiB (85% of the quota)". Without a quota (0 or less), only the size.
std::string FillText(uint64_t used_bytes, int64_t quota_bytes);

// Names the three largest groups. REQUIRES: `status.usage` is nearly full.
std::string NearlyFullWarning(const ClusterStatus& status);

// The fields of `object`, and then the amounts.
std::string AmountsJson(const UsageAmounts& amounts, JsonObject object = {});
// The field `usage` of the status.
std::string UsageStatusJson(const UsageStatus& usage);

}  // namespace regent::server
