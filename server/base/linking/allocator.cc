// Settings of jemalloc, which saves about a tenth of the CPU time of a write: a request is allocated by one thread and
// freed by another. Few arenas save memory on few cores, and a background thread returns free memory. It cannot empty
// the caches of threads, so these have few slots, and are off by default (server/base/runtime/allocation_cache.h). A lower
// tcache_max would make large writes much slower.
extern "C" {
extern const char* malloc_conf;  // jemalloc reads it when the process starts
const char* malloc_conf =
    "narenas:2,background_thread:true,tcache:false,tcache_nslots_small_min:4,tcache_nslots_large:4";
}
