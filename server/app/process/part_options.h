// Translates validated settings into the options of the server's parts. The server adds the callbacks that connect them.
#pragma once

#include <vector>

#include "server/base/config/memory_plan.h"
#include "server/base/config/settings.h"
#include "server/core/replica/node_options.h"
#include "server/startup/start/node_storage.h"
#include "server/transport/forward/upstream.h"
#include "storage/disk/data_folder.h"

namespace regent::server {

// Returns the quota according to the settings, negative for none, and logs it.
int64_t QuotaBytes(const Settings& settings);

// From --memory-bytes and the limit that the cgroup had when the process first asked.
MemoryPlan PlanMemory(const Settings& settings);
size_t ClientMemoryBytes(const Settings& settings);

// The parts for production, with RocksDB. `on_damage`: as in storage::RocksOptions.
StorageParts MakeStorageParts(const Settings& settings, int64_t quota_bytes, const std::shared_ptr<WatchedFiles>& files,
                              std::function<void(const std::string& what)> on_damage);

// Adds what depends on the memory and the load of this machine.
void FitToMachine(const Settings& settings, NodeOptions& options);

UpstreamLimits MakeUpstreamLimits(const Settings& settings, std::shared_ptr<const ResponseMemory> responses);

// The function returns the memory and the load of this machine, without the disk space. From any thread.
std::function<Capacity()> MakeCapacityMeter();

}  // namespace regent::server
