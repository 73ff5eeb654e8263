// Only threads that ask for it get a cache of the allocator. A cache shrinks only while its thread works, so each of the many
// threads that rarely run, such as gRPC's, would keep up to 1 MB for good.
#pragma once

namespace regent::server {

// For threads that serve requests or process much data. Without a cache, each block that LZ4 compresses costs page faults.
// It has no effect in a program without jemalloc.
void CacheAllocationsOfThisThread();

}  // namespace regent::server
