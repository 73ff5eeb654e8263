// Turns on jemalloc's per-thread cache (tcache), which this program disables by default to save memory. A cache shrinks
// only while its thread works, so each of the many threads that rarely run, such as gRPC's, would keep up to 1 MB
// forever.
#pragma once

namespace regent::server {

// Call it on threads that serve requests or process much data. Without a cache, each block that LZ4 compresses costs
// page faults, for example. It has no effect in a program without jemalloc.
void CacheAllocationsOfThisThread();

// Empties the calling thread's cache, at most once a second. Call it after each turn of a loop that has a cache. The
// cache of a thread with little work would otherwise keep the blocks of earlier bursts, each of which holds a whole page.
void TrimAllocationCache();

// Gives the calling thread an arena of its own. The program starts with only two, whose locks would hold up the further
// threads of a large machine. Call it before CacheAllocationsOfThisThread.
void UseOwnArena();

}  // namespace regent::server
