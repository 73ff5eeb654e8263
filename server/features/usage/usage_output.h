// The output of `regent usage` and `regent inspect usage`. docs/usage.md has an example, and lists the JSON fields, which
// are stable. `quota_bytes` is 0 or less if there is no quota, or if it is not known.
#pragma once

#include <string>

#include "server/features/usage/usage_query.h"
#include "server/features/usage/usage_status.h"

namespace regent::server {

// Names are quoted for a shell, so they cannot act on a terminal.
std::string StoreUsageText(const UsageQuery& query, const StoreUsage& usage, int64_t quota_bytes);
std::string StoreUsageJson(const UsageQuery& query, const StoreUsage& usage, int64_t quota_bytes);

}  // namespace regent::server
