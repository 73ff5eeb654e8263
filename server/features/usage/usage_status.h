// The data that tells operators what fills the store, and how busy the store was in the last hour. `regent usage` and
// the status show it. A scan of the store adds up the keys by *group*: a Kubernetes resource, a namespace or a key
// prefix.
//
// Sizes are logical bytes, as the quota counts them (storage/state/quota.h), and not the sizes of files.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace regent::server {

// The figures of a set of keys.
struct UsageAmounts {
  uint64_t keys = 0;           // the keys that exist now
  uint64_t live_bytes = 0;     // the newest versions of these keys
  uint64_t history_bytes = 0;  // older versions and tombstones, which a compaction releases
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
  int64_t compacted = 0;  // the revision of the last compaction; 0: there was none
  uint64_t used_bytes = 0;
  uint64_t overhead_bytes = 0;  // the part of `used_bytes` that belongs to no key: leases, and the empty store
  // Of the keys that the query selects:
  UsageAmounts total;              // the sum of `groups` and `rest`
  std::vector<NamedUsage> groups;  // the top groups, in descending order
  UsageAmounts rest;               // the sum of all other groups
  bool is_exact = true;            // false: there were too many namespaces, so `rest` may contain parts of `groups`
  std::vector<NamedUsage> largest_keys;
  std::vector<NamedUsage> most_written_keys;
};

inline constexpr std::chrono::seconds kActivityInterval{10};  // the time between two samples

// One data point of the status page's charts: one interval, as this member saw it. Durations are means; 0: there was
// nothing to measure.
struct ActivitySample {
  double writes_per_second = 0;  // puts and delete requests in the whole cluster
  double write_seconds = 0;      // the latency of the writes that clients sent to this member
  double sync_seconds = 0;       // the duration of a sync of this member's Raft log
  double used_bytes = 0;         // the size of the store at the end of the interval
};

// The usage as the status shows it. Reading the status needs no login, so this has no names of keys or namespaces.
struct UsageStatus {
  uint64_t used_bytes = 0;
  bool is_nearly_full = false;  // at least 80% of the quota is used
  // The last scan, grouped by resource. Null: no scan has ended yet, or the last scan has failed.
  std::shared_ptr<const StoreUsage> resources;
  bool has_failed = false;               // the last scan has failed
  std::chrono::seconds age{0};           // of `resources`; 0 if the store has not changed since the scan
  std::vector<ActivitySample> activity;  // oldest first; filled only for UsageReader::kPage
};

// Who asks for a UsageStatus: the status as text or JSON, or the HTML status page.
enum class UsageReader : uint8_t { kStatus, kPage };

}  // namespace regent::server
