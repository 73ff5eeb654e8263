#include "server/app/member_options.h"

#include <string>
#include <vector>

#include "glog/logging.h"
#include "server/base/config/auto_compaction.h"
#include "server/base/config/version.h"
#include "server/startup/start/repair.h"
#include "server/startup/start/repair_files.h"
#include "server/transport/peer/peer_urls.h"
#include "storage/disk/applied_file.h"

namespace regent::server {
namespace {

void AddRepairs(const Settings& settings, const NodeStorage& storage, NodeOptions& options) {
  options.repairs_itself = RepairsItself(settings);
  options.quota_is_default = settings.quota_backend_bytes == 0;
  options.comparison.healing_interval = std::chrono::hours(24);
  if (settings.self_healing) options.scrub_interval = settings.scrub_interval;
  options.mend_files = [&storage] { return RepairFiles(storage); };
  options.applied = storage::ReadAppliedFile(*storage.files, storage.folder->applied_path());
  options.save_applied = [&storage](const std::vector<storage::AppliedEntry>& entries) {
    const absl::Status written = storage::WriteAppliedFile(*storage.files, storage.folder->applied_path(), entries);
    LOG_IF_EVERY_N(WARNING, !written.ok(), 1000) << "cannot record what the members have applied: " << written;
  };
  if (!storage.member_file.has_value()) return;
  options.repairs = storage.member_file->repairs;
  options.repaired_at = static_cast<int64_t>(storage.member_file->repaired_at);
  options.repair_delay = RepairDelay(*storage.member_file, static_cast<int64_t>(storage.host->UnixSeconds()));
}

}  // namespace

NodeOptions MakeNodeOptions(const Settings& settings, int64_t quota_bytes, const NodeStorage& storage) {
  const storage::NodeFacts& facts = storage.facts;
  NodeOptions options;
  options.cluster_id = facts.identity.cluster_id;
  options.member_id = facts.identity.node_id;
  options.name = settings.name;
  options.version = kRegentVersion;
  options.peer_urls = UrlTexts(settings.initial_advertise_peer_urls);
  options.client_urls = UrlTexts(settings.advertise_client_urls);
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
  options.makes_backups = !settings.backup_dir.empty();
  options.joining = storage.joining;
  options.standbys_at_start = "3";
  options.event_guard_at_start = true;
  options.first_settings = storage.first_settings;
  options.unix_seconds = [&storage] { return storage.host->UnixSeconds(); };
  AddRepairs(settings, storage, options);
  return options;
}

}  // namespace regent::server
