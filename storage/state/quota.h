// The cost of a write and whether it fits into the quota. The costs are etcd's; they are compared with the logical size
// of this store.
//
//   used = kEmptyStoreBytes + live versions and history above the compaction + kLeaseBytes for each lease
//   a write without cost (reads, deletes, compactions, revokes, alarms) always fits
//   any other write fits if used + cost < quota
//
// All members compute the same `used` at the same log entry, but each member has its own quota.
#pragma once

#include <cstdint>

#include "api/contract/requests.h"
#include "storage/cluster/healing_records.h"

namespace regent::storage {

// The reported size of an empty store. It must not be 0, because clients divide by the size.
inline constexpr int64_t kEmptyStoreBytes = 4096;
inline constexpr int64_t kLeaseBytes = 64;

// The quota of a member. With healing on, that of the cluster replaces a default that is smaller.
int64_t QuotaOf(int64_t own_bytes, bool is_default, const SettingMap& settings);

// The bytes that a write may add; 0 for writes without cost. Also accepts invalid requests, with missing operations.
int64_t QuotaCost(const api::WriteRequest& request);

// `logical_bytes`: the size of versions and leases, without kEmptyStoreBytes. A quota of 0 or less is unlimited.
bool FitsQuota(const api::WriteRequest& request, int64_t logical_bytes, int64_t quota_bytes);

}  // namespace regent::storage
