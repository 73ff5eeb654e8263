#include "server/base/runtime/allocation_cache.h"

#include <cstddef>

#include "glog/logging.h"

// NOLINTNEXTLINE(readability-identifier-naming): jemalloc's name
extern "C" [[gnu::weak]] int mallctl(const char* name, void* former, size_t* former_bytes, void* value, size_t bytes);

namespace regent::server {

void CacheAllocationsOfThisThread() {
  if (mallctl == nullptr) return;
  bool is_enabled = true;
  CHECK_EQ(mallctl("thread.tcache.enabled", nullptr, nullptr, &is_enabled, sizeof(is_enabled)), 0);
}

}  // namespace regent::server
