// How the server divides its memory (--memory-bytes). Each cache and queue has a full size, which it gets from 1 GiB on. With
// less, all of them shrink in proportion.
#pragma once

#include <algorithm>
#include <cstdint>

namespace regent::server {

inline constexpr uint64_t kMemorySettingMin = uint64_t{128} << 20;
inline constexpr uint64_t kMemoryForFullSizes = uint64_t{1} << 30;

// The limit that the default plan follows. A small machine needs the other half for Kubernetes and for the page cache.
// `cgroup_limit` is 0 if there is none.
constexpr uint64_t DefaultMemoryLimit(uint64_t cgroup_limit, uint64_t machine_bytes) {
  return cgroup_limit == 0 ? machine_bytes / 2 : std::min(cgroup_limit, machine_bytes / 2);
}

class MemoryPlan {
 public:
  // `setting`: 0 follows `limit`, which comes from DefaultMemoryLimit. A limit above 1 GiB is often that of a whole
  // machine, and raises nothing.
  constexpr MemoryPlan(uint64_t setting, uint64_t limit)
      : bytes_(setting != 0 ? setting : std::clamp(limit, kMemorySettingMin, kMemoryForFullSizes)) {}

  constexpr uint64_t bytes() const { return bytes_; }
  // The store's cache, which includes the memtables. It alone grows beyond its full size.
  constexpr uint64_t cache_bytes() const { return bytes_ / 4; }
  // REQUIRES: full_bytes < 16 GiB
  constexpr uint64_t Share(uint64_t full_bytes) const {
    return full_bytes * std::min(bytes_, kMemoryForFullSizes) / kMemoryForFullSizes;
  }

 private:
  uint64_t bytes_;
};

// For connections, streams, watchers and leases, in a process with `memory_bytes`: all that the plan's caches and queues leave.
constexpr uint64_t ClientMemoryBytes(uint64_t memory_bytes, const MemoryPlan& plan) {
  return std::max(memory_bytes, plan.bytes()) - plan.bytes() / 8 * 5;
}

// The events of one revision that a watcher can receive from a process with `memory_bytes`. They are sent in one message, for
// which the process needs two and a half times their size, beside about 384 MiB for caches and queues of the full size.
constexpr uint64_t RevisionBytesMax(uint64_t memory_bytes) {
  constexpr uint64_t kOtherBytes = uint64_t{384} << 20;
  return std::max(std::max(memory_bytes, kMemorySettingMin) / 8,
                  (std::max(memory_bytes, kOtherBytes) - kOtherBytes) / 5 * 2);
}

}  // namespace regent::server
