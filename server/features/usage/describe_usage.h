// How the usage of the store appears in the status, and the texts that `regent usage` shares with the status.
#pragma once

#include <string>

#include "server/admin/status_section.h"
#include "server/base/runtime/json_object.h"
#include "server/features/usage/usage_status.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

inline constexpr char kOtherKeys[] = "(other keys)";  // the label of the keys that have no resource

std::string ResourceLabel(const NamedUsage& resource);

// "1.7 GiB of 2.0 GiB (85% of the quota)". Without a quota (0 or less), only the size.
std::string FillText(uint64_t used_bytes, int64_t quota_bytes);

// The fields of `object`, and then the amounts.
std::string AmountsJson(const UsageAmounts& amounts, JsonObject object = {});

StatusSection DescribeUsage(const UsageStatus& usage, const ClusterStatus& status, StatusForm form);

}  // namespace regent::server
