#include "server/base/runtime/allocation_cache.h"

#include <cstddef>
#include <ctime>
#include <utility>

#include "glog/logging.h"

// NOLINTNEXTLINE(readability-identifier-naming): jemalloc's name
extern "C" [[gnu::weak]] int mallctl(const char* name, void* former, size_t* former_bytes, void* value, size_t bytes);

namespace regent::server {

void CacheAllocationsOfThisThread() {
  if (mallctl == nullptr) return;
  bool is_enabled = true;
  CHECK_EQ(mallctl("thread.tcache.enabled", nullptr, nullptr, &is_enabled, sizeof(is_enabled)), 0);
}

void TrimAllocationCache() {
  thread_local time_t trimmed_at = 0;
  timespec now{};
  if (mallctl == nullptr || clock_gettime(CLOCK_MONOTONIC_COARSE, &now) != 0) return;
  if (std::exchange(trimmed_at, now.tv_sec) != now.tv_sec) mallctl("thread.tcache.flush", nullptr, nullptr, nullptr, 0);
}

void UseOwnArena() {
  unsigned arena = 0;
  size_t bytes = sizeof(arena);
  if (mallctl == nullptr || mallctl("arenas.create", &arena, &bytes, nullptr, 0) != 0) return;
  CHECK_EQ(mallctl("thread.arena", nullptr, nullptr, &arena, sizeof(arena)), 0);
}

}  // namespace regent::server
