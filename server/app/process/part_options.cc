#include "server/app/process/part_options.h"

#include <unistd.h>

#include <algorithm>
#include <string>
#include <utility>

#include "api/contract/limits.h"
#include "glog/logging.h"
#include "server/base/runtime/allocation_cache.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/machine_load.h"
#include "server/startup/start/watched_files.h"
#include "server/transport/front/front.h"
#include "storage/engine/rocks_check.h"
#include "storage/engine/rocks_engine.h"

namespace regent::server {

int64_t QuotaBytes(const Settings& settings) {
  const int64_t quota = settings.quota_backend_bytes == 0 ? api::kQuotaBytesDefault : settings.quota_backend_bytes;
  if (quota > api::kQuotaBytesAdvised) {
    LOG(WARNING) << "quota exceeds the maximum value" << Field("quota-size-bytes", quota)
                 << Field("quota-maximum-size-bytes", api::kQuotaBytesAdvised);
  }
  LOG(INFO) << (quota < 0 ? "disabled backend quota" : "enabled backend quota") << Field("quota-size-bytes", quota);
  return quota;
}

static uint64_t MachineMemoryBytes() {
  return static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
}

MemoryPlan PlanMemory(const Settings& settings) {
  static const uint64_t limit = DefaultMemoryLimit(ReadMemoryLimit(), MachineMemoryBytes());
  return {settings.memory_bytes, limit};
}

ThreadPlan PlanThreads(const Settings& settings, Metrics& metrics) {
  const uint32_t cpus = settings.cpus != 0 ? settings.cpus : ReadUsableCpus();
  const ThreadPlan plan = PlanThreads(cpus, PlanMemory(settings));
  LOG(INFO) << "sized the threads" << Field("cpus", cpus) << Field("connection-threads", plan.connections);
  metrics.regent_cpus.Set(cpus);
  return plan;
}

StorageParts MakeStorageParts(const Settings& settings, int64_t quota_bytes, const std::shared_ptr<WatchedFiles>& files,
                              std::function<void(const std::string& what)> on_damage) {
  if (settings.unsafe_no_fsync) {
    LOG(WARNING)
        << "--unsafe-no-fsync: NOTHING IS SYNCED TO THE DISK; a crash of the machine loses acknowledged writes "
           "or the whole store; use it only for tests";
  }
  const MemoryPlan memory = PlanMemory(settings);
  LOG_IF(INFO, memory.bytes() != kMemoryForFullSizes)
      << "sized the caches and queues" << Field("memory-bytes", memory.bytes())
      << Field("response-memory-bytes", ResponseMemoryBytes(settings, memory));
  storage::StateMachineOptions state_machine{.quota_bytes = quota_bytes,
                                             .quota_is_default = settings.quota_backend_bytes == 0};
  for (size_t* bytes :
       {&state_machine.chunk_bytes_max, &state_machine.head_cache_bytes_max, &state_machine.posted_bytes_max})
    *bytes = memory.Share(*bytes);
  return {.files = files,
          .open_engine =
              [settings, memory, files, on_damage = std::move(on_damage)](const std::string& directory,
                                                                          uint64_t generation) {
                storage::RocksOptions options{.memory_bytes = memory.cache_bytes(),
                                              .unsafe_no_sync = settings.unsafe_no_fsync,
                                              .before_table = CacheAllocationsOfThisThread,
                                              .check_directory = [files] { return files->Check(); }};
                const bool is_received = generation == 0;  // a snapshot that is not installed yet
                if (!is_received) options.on_damage = on_damage;
                return storage::OpenRocksEngine(directory, generation, options);
              },
          .state_machine = state_machine,
          .log = {},
          .check_store = storage::CheckRocksStore,
          .watched = files};
}

namespace {

// Unlike MemoryPlan::bytes, it can exceed the memory for full sizes by default.
uint64_t UsableMemoryBytes(const Settings& settings) {
  if (settings.memory_bytes != 0) return settings.memory_bytes;
  const uint64_t machine = MachineMemoryBytes();
  const uint64_t limit = ReadMemoryLimit();
  return limit == 0 ? machine : std::min(limit, machine);
}

void FitIntoMemory(const Settings& settings, NodeOptions& options) {
  const MemoryPlan memory = PlanMemory(settings);
  options.raft.memory_tail_bytes_max = memory.Share(options.raft.memory_tail_bytes_max);
  for (size_t* bytes : {&options.watch.recent_bytes_max, &options.watch.waiting_bytes_max,
                        &options.watch.kept_bytes_max, &options.named_writes_bytes_max})
    *bytes = memory.Share(*bytes);
  // The transport holds a copy for each follower that is slow.
  options.raft.in_flight_bytes_max =
      std::max(memory.Share(options.raft.in_flight_bytes_max), 2 * options.raft.append_message_bytes_max);
  // The largest request must still find room beside others.
  const auto for_proposals = [&](uint64_t full_bytes) {
    return std::min(full_bytes, std::max(memory.Share(full_bytes), 4 * options.request_bytes_max));
  };
  options.proposals_waiting_bytes_max = for_proposals(options.proposals_waiting_bytes_max);
  options.raft.uncommitted_bytes_max = for_proposals(options.raft.uncommitted_bytes_max);
  options.watch.revision_bytes_max =
      std::max(RevisionBytesMax(UsableMemoryBytes(settings)), 4 * options.request_bytes_max);
}

}  // namespace

MemoryBudgets PlanBudgets(const Settings& settings, MemoryRole role) {
  const MemoryPlan plan = PlanMemory(settings);
  const MemoryBudgets budgets = DivideMemory(role, UsableMemoryBytes(settings), plan,
                                             RequestMemoryBytes(settings, plan), ResponseMemoryBytes(settings, plan));
  LOG_IF(WARNING, budgets.sum() > budgets.node)
      << "the memory budgets add up to more than this node's memory: lower --response-memory-bytes or "
         "--max-request-bytes, or give the node more memory"
      << Field("budgets-bytes", budgets.sum()) << Field("memory-bytes", budgets.node);
  return budgets;
}

// A member leaves half of the budget for clients to the calls and streams that it answers itself.
UpstreamLimits MakeUpstreamLimits(MemoryRole role, const MemoryBudgets& budgets,
                                  std::shared_ptr<const ResponseMemory> responses,
                                  std::shared_ptr<ClientMemory> clients) {
  return {
      .call_bytes_max = std::min(budgets.node / 4, role == MemoryRole::kMember ? budgets.clients / 2 : budgets.clients),
      .response_bytes_max = budgets.arriving,
      .responses = std::move(responses),
      .clients = std::move(clients)};
}

std::function<Capacity()> MakeCapacityMeter() {
  return [meter = std::make_shared<MachineLoadMeter>()] {
    const MachineLoad load = meter->Read();
    return Capacity{.memory_bytes = load.memory_bytes,
                    .cpu_pressure = load.cpu_pressure,
                    .io_pressure = load.io_pressure,
                    .memory_pressure = load.memory_pressure};
  };
}

void FitToMachine(const Settings& settings, NodeOptions& options) {
  options.capacity = [measure = MakeCapacityMeter(), capacity = Capacity(), until = MonotonicTime()]() mutable {
    if (SteadyNow() < until) return capacity;
    until = SteadyNow() + std::chrono::seconds(2);  // as often as the kernel computes the pressure
    return capacity = measure();
  };
  options.running_reads = storage::RunningRocksReads;
  FitIntoMemory(settings, options);
}

}  // namespace regent::server
