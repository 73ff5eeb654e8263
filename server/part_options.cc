#include "server/part_options.h"

#include <unistd.h>

#include <algorithm>
#include <string>
#include <utility>

#include "api/contract/limits.h"
#include "glog/logging.h"
#include "server/config/auto_compaction.h"
#include "server/config/version.h"
#include "server/front/front.h"
#include "server/runtime/clock.h"
#include "server/runtime/json_log.h"
#include "server/runtime/machine_load.h"
#include "server/start/mend_files.h"
#include "server/start/repair.h"
#include "storage/disk/applied_file.h"
#include "storage/disk/posix_files.h"
#include "storage/engine/rocks_check.h"
#include "storage/engine/rocks_engine.h"

namespace regent::server {
namespace {

std::vector<std::string> Texts(const std::vector<Url>& urls) {
  std::vector<std::string> texts;
  texts.reserve(urls.size());
  for (const Url& url : urls) texts.push_back(url.text);
  return texts;
}

}  // namespace

int64_t QuotaBytes(const Settings& settings) {
  const int64_t quota = settings.quota_backend_bytes == 0 ? api::kQuotaBytesDefault : settings.quota_backend_bytes;
  if (quota > api::kQuotaBytesAdvised) {
    LOG(WARNING) << "quota exceeds the maximum value" << Field("quota-size-bytes", quota)
                 << Field("quota-maximum-size-bytes", api::kQuotaBytesAdvised);
  }
  LOG(INFO) << (quota < 0 ? "disabled backend quota" : "enabled backend quota") << Field("quota-size-bytes", quota);
  return quota;
}

MemoryPlan PlanMemory(const Settings& settings) {
  static const uint64_t limit = ReadMemoryLimit();
  return {settings.memory_bytes, limit};
}

StorageParts MakeStorageParts(const Settings& settings, int64_t quota_bytes) {
  if (settings.unsafe_no_fsync) {
    LOG(WARNING)
        << "--unsafe-no-fsync: NOTHING IS SYNCED TO THE DISK; a crash of the machine loses acknowledged writes "
           "or the whole store; use it only for tests";
  }
  const storage::Syncs syncs = settings.unsafe_no_fsync ? storage::Syncs::kSkippedUnsafely : storage::Syncs::kDone;
  const MemoryPlan memory = PlanMemory(settings);
  LOG_IF(INFO, memory.bytes() != kMemoryForFullSizes)
      << "sized the caches and queues" << Field("memory-bytes", memory.bytes())
      << Field("response-memory-bytes", ResponseMemoryBytes(settings, memory));
  storage::StateMachineOptions state_machine{.quota_bytes = quota_bytes,
                                             .quota_is_default = settings.quota_backend_bytes == 0};
  for (size_t* bytes :
       {&state_machine.chunk_bytes_max, &state_machine.head_cache_bytes_max, &state_machine.posted_bytes_max})
    *bytes = memory.Share(*bytes);
  return {.files = std::make_shared<storage::PosixFiles>(syncs),
          .open_engine =
              [settings, memory](const std::string& directory, uint64_t generation) {
                storage::RocksOptions options{.memory_bytes = memory.cache_bytes(),
                                              .unsafe_no_sync = settings.unsafe_no_fsync};
                const bool is_received = generation == 0;  // a snapshot that is not installed yet
                if (!is_received)
                  options.on_damage = std::bind_front(RecordForRepair, settings, DamageRecord::Kind::kSuspect);
                return storage::OpenRocksEngine(directory, generation, options);
              },
          .state_machine = state_machine,
          .log = {},
          .check_store = storage::CheckRocksStore};
}

namespace {

// Unlike MemoryPlan::bytes, it can exceed the memory for full sizes by default.
uint64_t UsableMemoryBytes(const Settings& settings) {
  if (settings.memory_bytes != 0) return settings.memory_bytes;
  const auto machine =
      static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
  const uint64_t limit = ReadMemoryLimit();
  return limit == 0 ? machine : std::min(limit, machine);
}

void FitIntoMemory(const Settings& settings, NodeOptions& options) {
  const MemoryPlan memory = PlanMemory(settings);
  options.raft.memory_tail_bytes_max = memory.Share(options.raft.memory_tail_bytes_max);
  for (size_t* bytes :
       {&options.watch.recent_bytes_max, &options.watch.waiting_bytes_max, &options.watch.kept_bytes_max})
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

void AddRepairs(const Settings& settings, const NodeStorage& storage, NodeOptions& options) {
  options.quota_is_default = settings.quota_backend_bytes == 0;
  options.comparison.healing_interval = std::chrono::hours(24);
  if (settings.self_healing) options.scrub_interval = settings.scrub_interval;
  options.mend_files = [&storage] { return MendFiles(storage); };
  options.applied = storage::ReadAppliedFile(*storage.files, storage.folder->applied_path());
  options.save_applied = [&storage](const std::vector<storage::AppliedEntry>& entries) {
    const absl::Status written = storage::WriteAppliedFile(*storage.files, storage.folder->applied_path(), entries);
    LOG_IF_EVERY_N(WARNING, !written.ok(), 1000) << "cannot record what the members have applied: " << written;
  };
  if (!storage.member_file.has_value()) return;
  options.repairs = storage.member_file->repairs;
  options.repaired_at = static_cast<int64_t>(storage.member_file->repaired_at);
}

}  // namespace

std::function<Capacity()> MakeCapacityMeter() {
  return [meter = std::make_shared<MachineLoadMeter>()] {
    const MachineLoad load = meter->Read();
    return Capacity{.memory_bytes = load.memory_bytes,
                    .cpu_pressure = load.cpu_pressure,
                    .io_pressure = load.io_pressure,
                    .memory_pressure = load.memory_pressure};
  };
}

NodeOptions MakeNodeOptions(const Settings& settings, int64_t quota_bytes, const NodeStorage& storage) {
  const storage::NodeFacts& facts = storage.facts;
  NodeOptions options;
  options.cluster_id = facts.identity.cluster_id;
  options.member_id = facts.identity.node_id;
  options.name = settings.name;
  options.version = kRegentVersion;
  options.peer_urls = Texts(settings.initial_advertise_peer_urls);
  options.client_urls = Texts(settings.advertise_client_urls);
  options.incarnation = facts.incarnation;
  options.heartbeat_interval = settings.heartbeat_interval;
  options.election_timeout = settings.election_timeout;
  options.raft.pre_vote = settings.pre_vote;
  // The leader sends a joining member up to this much in one turn of the raft loop. More would delay other requests.
  options.raft.in_flight_bytes_max = 8 << 20;
  options.strict_reconfiguration = settings.strict_reconfig_check;
  options.learners_max = settings.max_learners;
  options.request_bytes_max = settings.max_request_bytes;
  options.quota_bytes = quota_bytes;
  // At etcd's default, the store decides itself when to flush. Otherwise a flush every few seconds would write all data
  // several times.
  const Settings defaults;
  if (settings.snapshot_count != defaults.snapshot_count) options.flush.entries_max = settings.snapshot_count;
  options.flush.log_entries_kept =
      settings.snapshot_catchup_entries == 0 ? defaults.snapshot_catchup_entries : settings.snapshot_catchup_entries;
  options.slow_request = settings.warning_apply_duration;
  if (settings.watch_progress_notify_interval.count() > 0) {
    options.watch.progress_interval = settings.watch_progress_notify_interval;
  }
  if (settings.compaction_batch_limit > 0) options.purge.events_max = settings.compaction_batch_limit;
  if (settings.compaction_sleep_interval.count() > 0) options.purge.pause = settings.compaction_sleep_interval;
  const absl::StatusOr<AutoCompaction> compaction = ParseAutoCompaction(settings);
  CHECK(compaction.ok()) << compaction.status() << " in validated settings";
  options.compaction = {.period = compaction->period, .revisions = compaction->revisions};
  options.comparison.interval = settings.corrupt_check_time;
  if (settings.feature_gates.enabled("CompactHashCheck")) {
    options.comparison.compaction_interval = settings.compact_hash_check_time;
  }
  options.comparison.at_start = settings.feature_gates.enabled("InitialCorruptCheck");
  options.zone = settings.zone;
  options.self_healing = settings.self_healing;
  options.standbys_at_start = "3";
  options.capacity = [measure = MakeCapacityMeter(), capacity = Capacity(), until = MonotonicTime()]() mutable {
    if (SteadyNow() < until) return capacity;
    until = SteadyNow() + std::chrono::seconds(2);  // as often as the kernel computes the pressure
    return capacity = measure();
  };
  options.unix_seconds = UnixSeconds;
  FitIntoMemory(settings, options);
  AddRepairs(settings, storage, options);
  return options;
}

}  // namespace regent::server
