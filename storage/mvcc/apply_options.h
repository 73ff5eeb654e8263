// What the owner of the state machine passes down to the code that writes keys, and the counts that it gets back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "storage/disk/newest_format.h"

namespace regent::storage {

struct StateMachineOptions {
  size_t chunk_bytes_max = 4 << 20;        // an entry with more bytes of rows is written in several batches
  size_t head_cache_bytes_max = 32 << 20;  // for the newest versions of recently used keys
  size_t posted_events_max = 10'000;       // watchers read larger revisions from the index (EventBatch::too_large)
  size_t posted_bytes_max = 32 << 20;      // likewise larger turns. Previous values count, and can be many
  int64_t quota_bytes = 0;                 // of this member; 0 or less: unlimited. See ApplyOutcome::over_quota
  bool quota_is_default = false;           // the cluster's quota replaces it (storage/state/quota.h)
  uint8_t command_format_max = NewestCommandFormat();  // a newer command ends the process; tests play other versions
  // Of the key-values in the answers of one turn. Beyond it, a command with a large result is applied as on every member,
  // but its answer here is ErrResponseDropped.
  size_t result_bytes_max = SIZE_MAX;
  // Bugs that tests plant.
  bool mutant_start_raises_auth_revision = false;
  bool mutant_snapshot_keeps_users = false;
};

// Operations on keys, counted as etcd counts them: reading a previous value or a compared key is a range, a revoke
// counts one delete per key, and several of these operations at once also count as a transaction.
struct OperationCounts {
  uint64_t ranges = 0;
  uint64_t puts = 0;
  uint64_t deletes = 0;
  uint64_t txns = 0;
  uint64_t put_bytes = 0;  // of keys and values

  OperationCounts& operator+=(const OperationCounts& other) {
    ranges += other.ranges, puts += other.puts, deletes += other.deletes;
    txns += other.txns, put_bytes += other.put_bytes;
    return *this;
  }
  bool operator==(const OperationCounts&) const = default;
};

// Called during Apply for each updated or deleted key: returns whether a live watcher needs the previous value in the
// event. It must be fast and have no side effects. The watch hub provides it.
using WantsPrevious = std::function<bool(std::string_view key)>;

}  // namespace regent::storage
