// Formats the part of a member's status that tells operators how full the store is and which Kubernetes resources fill
// it. The command `regent usage` shares the helper functions, so that both use the same texts.
#pragma once

#include <string>

#include "server/admin/status_document.h"
#include "server/base/runtime/json_object.h"
#include "server/features/usage/usage_status.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

inline constexpr char kOtherKeys[] = "(other keys)";  // the label of keys that belong to no Kubernetes resource

// The name of the resource in printable form, or kOtherKeys if the name is empty.
std::string ResourceLabel(const NamedUsage& resource);

// "1.7 GiB of 2.0 GiB (85% of the quota)". Without a quota (0 or less), only the size.
std::string FillText(uint64_t used_bytes, int64_t quota_bytes);

// Returns a JSON object with the fields of `object`, followed by keys, live_bytes, history_bytes and writes.
std::string AmountsJson(const UsageAmounts& amounts, JsonObject object = {});

// The section has the JSON object "usage", and a warning if the store is nearly full. For the page, it also has bars for
// the largest resources and the charts of the last hour.
StatusSection DescribeUsage(const UsageStatus& usage, const ClusterStatus& status, StatusForm form);

}  // namespace regent::server
