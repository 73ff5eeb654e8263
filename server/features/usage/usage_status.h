// What fills the store, and how it was used in the last hour.
//
// Sizes are logical bytes, as the quota counts them (storage/state/quota.h).
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace regent::server {

struct UsageAmounts {
  uint64_t keys = 0;           // live ones
  uint64_t live_bytes = 0;     // of their newest versions
  uint64_t history_bytes = 0;  // of older versions and tombstones, which a compaction releases
  uint64_t writes = 0;         // puts and deletions after the compacted revision

  uint64_t bytes() const { return live_bytes + history_bytes; }
  bool operator==(const UsageAmounts&) const = default;
  UsageAmounts& operator+=(const UsageAmounts& other) {
    keys += other.keys;
    live_bytes += other.live_bytes;
    history_bytes += other.history_bytes;
    writes += other.writes;
    return *this;
  }
};

// A group of keys, or one key.
struct NamedUsage {
  std::string name;  // empty: the keys that have no resource, or no namespace
  UsageAmounts amounts;
  bool operator==(const NamedUsage&) const = default;
};

// The result of one scan.
struct StoreUsage {
  // Of the whole store:
  int64_t revision = 0;
  int64_t compacted = 0;  // 0: never
  uint64_t used_bytes = 0;
  uint64_t overhead_bytes = 0;  // the part of `used_bytes` that belongs to no key: leases, and the empty store
  // Of the selected keys:
  UsageAmounts total;              // `groups` and `rest` add up to it
  std::vector<NamedUsage> groups;  // in descending order
  UsageAmounts rest;
  bool is_exact = true;  // false: there were too many namespaces, so `rest` may contain parts of `groups`
  std::vector<NamedUsage> largest_keys;
  std::vector<NamedUsage> most_written_keys;
};

inline constexpr std::chrono::seconds kActivityInterval{10};

// One interval, as this member saw it. Times are means; 0: there was nothing to measure.
struct ActivitySample {
  double writes_per_second = 0;  // puts and delete requests in the whole cluster
  double write_seconds = 0;      // of the writes that clients sent to this member
  double sync_seconds = 0;       // of its log
  double used_bytes = 0;
};

// The status needs no login, so this has no names of keys or namespaces.
struct UsageStatus {
  uint64_t used_bytes = 0;
  bool is_nearly_full = false;                  // from 80% of the quota
  std::shared_ptr<const StoreUsage> resources;  // null: no scan has ended yet, or the last one has failed
  bool has_failed = false;
  std::chrono::seconds age{0};           // of `resources`; 0 while the store has not changed
  std::vector<ActivitySample> activity;  // oldest first; only for the page
};

enum class UsageReader : uint8_t { kStatus, kPage };

}  // namespace regent::server
