// Sizes the server's caches and queues from one number, --memory-bytes, so that the server also fits on small machines.
// Each cache and queue has a *full size*, which it gets if the server may use 1 GiB or more. With less memory, all of
// them shrink in proportion.
#pragma once

#include <algorithm>
#include <cstdint>

namespace regent::server {

inline constexpr uint64_t kMemorySettingMin = uint64_t{128} << 20;
inline constexpr uint64_t kMemoryForFullSizes = uint64_t{1} << 30;

// The memory that the server may use if --memory-bytes is not set: at most half of the machine's, because a small
// machine needs the other half for Kubernetes and for the page cache. `cgroup_limit` is 0 if there is none.
constexpr uint64_t DefaultMemoryLimit(uint64_t cgroup_limit, uint64_t machine_bytes) {
  return cgroup_limit == 0 ? machine_bytes / 2 : std::min(cgroup_limit, machine_bytes / 2);
}

class MemoryPlan {
 public:
  // `setting` is --memory-bytes. If it is 0, the plan uses `limit`, from DefaultMemoryLimit, but at most 1 GiB: a
  // higher limit often describes a whole machine, and not what is meant for this server.
  constexpr MemoryPlan(uint64_t setting, uint64_t limit)
      : bytes_(setting != 0 ? setting : std::clamp(limit, kMemorySettingMin, kMemoryForFullSizes)) {}

  constexpr uint64_t bytes() const { return bytes_; }
  // The size of RocksDB's cache, which includes the memtables. Only this cache keeps growing above 1 GiB.
  constexpr uint64_t cache_bytes() const { return bytes_ / 4; }
  // The size under this plan of a cache or queue whose full size is `full_bytes`. REQUIRES: full_bytes < 16 GiB
  constexpr uint64_t Share(uint64_t full_bytes) const {
    return full_bytes * std::min(bytes_, kMemoryForFullSizes) / kMemoryForFullSizes;
  }

 private:
  uint64_t bytes_;
};

// The budget for connections, streams, watchers and leases in a process that has `memory_bytes`: everything that the
// plan's caches and queues leave over.
constexpr uint64_t ClientMemoryBytes(uint64_t memory_bytes, const MemoryPlan& plan) {
  return std::max(memory_bytes, plan.bytes()) - plan.bytes() / 8 * 5;
}

// The largest total size of one revision's events that a process with `memory_bytes` can send to a watcher. The events
// go into one message, for which the process needs two and a half times their size, in addition to about 384 MiB for
// caches and queues of the full size.
constexpr uint64_t RevisionBytesMax(uint64_t memory_bytes) {
  constexpr uint64_t kOtherBytes = uint64_t{384} << 20;
  return std::max(std::max(memory_bytes, kMemorySettingMin) / 8,
                  (std::max(memory_bytes, kOtherBytes) - kOtherBytes) / 5 * 2);
}

}  // namespace regent::server
