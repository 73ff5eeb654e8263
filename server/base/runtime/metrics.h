// All metrics of the server, with name, help text and type. They are defined only here. Names, labels and buckets are
// etcd's, so that its alerts and dashboards keep working. Each field is named like its metric, without "etcd_".
//
// The composition root creates one Metrics object and passes it by reference. The component that knows a value updates
// its metric, for example `metrics.disk_wal_fsync_duration_seconds.Observe(seconds)` or
// `metrics.server_has_leader.Set(1)`.
//
// Some metrics are gauges although their names end in _total, because they are gauges in etcd.
#pragma once

#include "server/base/runtime/metrics_registry.h"

namespace regent::server {

struct Metrics {
  static constexpr Buckets kFromOneMillisecond{0.001, 2, 14};
  static constexpr Buckets kFromTenthOfMillisecond{0.0001, 2, 20};

  Metrics();  // all metrics start at zero, except debugging_mvcc_compact_revision (-1)
  ~Metrics();
  Metrics(const Metrics&) = delete;
  Metrics& operator=(const Metrics&) = delete;

  MetricsRegistry registry;

  // ---- the member and its cluster ----------------------------------------------------------------------------------
  Family<Gauge> regent_build_info{registry,
                                  "regent_build_info",
                                  "Always 1. The labels are Regent's version and the etcd version that it implements.",
                                  {"version", "etcd_version"}};
  Family<Gauge> cluster_version{
      registry, "etcd_cluster_version", "1 for the current cluster version, given by the label.", {"cluster_version"}};
  Family<Gauge> server_version{
      registry, "etcd_server_version", "1 for the server version, given by the label.", {"server_version"}};
  Family<Gauge> server_id{
      registry, "etcd_server_id", "1 for the member ID, given by the label in hexadecimal.", {"server_id"}};
  Family<Gauge> server_feature_enabled{
      registry, "etcd_server_feature_enabled", "Whether a feature gate is on (1) or off (0).", {"name", "stage"}};
  Single<Gauge> server_has_leader{registry, "etcd_server_has_leader", "1 if the member knows a leader, 0 if not."};
  Single<Gauge> server_is_leader{registry, "etcd_server_is_leader", "1 if the member is the leader, 0 if not."};
  Single<Gauge> server_is_learner{registry, "etcd_server_is_learner", "1 if the member is a learner, 0 if not."};
  Single<Counter> server_leader_changes_seen_total{registry, "etcd_server_leader_changes_seen_total",
                                                   "Leader changes seen by the member."};
  Single<Counter> server_heartbeat_send_failures_total{
      registry, "etcd_server_heartbeat_send_failures_total",
      "Heartbeats that the leader sent late, probably because of a slow disk."};
  Family<Counter> server_learner_promote_failures{registry,
                                                  "etcd_server_learner_promote_failures",
                                                  "Failed promotions of learners while this member leads.",
                                                  {"Reason"}};
  Single<Counter> server_learner_promote_successes{registry, "etcd_server_learner_promote_successes",
                                                   "Promotions of learners while this member leads."};

  // ---- availability: read from the cluster's status before each scrape (server/admin/status_metrics.h) ------------
  Single<Gauge> regent_highly_available{registry, "regent_highly_available",
                                        "1 if any single voter may fail without stopping the cluster, 0 if not."};
  Single<Gauge> regent_failure_tolerance{registry, "regent_failure_tolerance",
                                         "How many voters may fail without stopping the cluster."};
  Single<Gauge> regent_request_memory_bytes{
      registry, "regent_request_memory_bytes",
      "The size of the requests above 4 KiB that are arriving or in progress, including reservations."};
  Single<Gauge> regent_request_memory_budget_bytes{
      registry, "regent_request_memory_budget_bytes",
      "The budget for the requests above 64 KiB that are admitted at the same time."};
  Single<Gauge> regent_cpus{registry, "regent_cpus", "The number of CPUs for which the server has sized its threads."};
  Single<DoubleCounter> regent_lock_wait_seconds_total{
      registry, "regent_lock_wait_seconds_total",
      "The time that threads have waited for the server's own locks, without those of the store and the allocator."};
  Single<Gauge> regent_requests_waiting_for_memory{registry, "regent_requests_waiting_for_memory",
                                                   "The large requests that wait for the memory budget of requests."};
  Family<Gauge> regent_client_memory_bytes{
      registry,
      "regent_client_memory_bytes",
      "The memory that is accounted to connections, calls, streams, watchers and leases.",
      {"kind"}};
  Single<Gauge> regent_client_memory_budget_bytes{
      registry, "regent_client_memory_budget_bytes",
      "The budget for regent_client_memory_bytes. One kind may use three quarters."};
  Single<Gauge> regent_response_memory_bytes{
      registry, "regent_response_memory_bytes",
      "The part of --response-memory-bytes that unread responses and watch events use."};
  Single<Gauge> regent_healing{registry, "regent_healing",
                               "1 if the cluster replaces lost voters by itself, 0 if not."};
  Single<Gauge> regent_refusing_events{
      registry, "regent_refusing_events",
      "1 while this member refuses Kubernetes events, because the store has reached 80% of its quota."};
  Single<Counter> regent_events_refused_total{registry, "regent_events_refused_total",
                                              "Writes of Kubernetes events that this member has refused."};
  Single<Gauge> regent_spare{registry, "regent_spare", "1 if this node is a spare, which forwards all calls."};
  Single<Gauge> regent_slow_disk{registry, "regent_slow_disk",
                                 "1 if this member's disk was recently much slower than those of the others."};
  Single<Gauge> regent_forwarding{
      registry, "regent_forwarding",
      "1 if this member forwards its clients' calls, because of its disk or while it copies the data."};
  Single<Gauge> regent_repairs{registry, "regent_repairs",
                               "How often this node's data was replaced, each time within a day of the one before."};
  Single<Gauge> regent_last_repair_timestamp_seconds{registry, "regent_last_repair_timestamp_seconds",
                                                     "When this node's data was last replaced; 0: never."};
  Family<Gauge> regent_member_repairs{registry,
                                      "regent_member_repairs",
                                      "Repairs of each member in a row, if the last one was within a day.",
                                      {"member"}};
  Family<Gauge> regent_incidents{
      registry,
      "regent_incidents",
      "Lost writes (loss) and different data (difference) that wait for regent confirm, and nodes "
      "on the other side of a split brain (other_history).",
      {"kind"}};
  Family<Gauge> regent_certificate_expiry_timestamp_seconds{registry,
                                                            "regent_certificate_expiry_timestamp_seconds",
                                                            "When the certificate in each configured file expires.",
                                                            {"file"}};
  Single<Gauge> regent_damaged{registry, "regent_damaged", "1 if a scrub has found damage that is not repaired yet."};
  Single<Counter> regent_scrubs_total{registry, "regent_scrubs_total", "Scrubs of this node that found no damage."};
  Family<Gauge> regent_cluster_info{
      registry, "regent_cluster_info", "Always 1. The label is the cluster's name; absent if it has none.", {"name"}};
  Family<Gauge> regent_members{registry, "regent_members", "Members and spares, by role and state.", {"role", "state"}};
  Family<Gauge> regent_member_silence_seconds{
      registry, "regent_member_silence_seconds", "How long ago this member heard from each other one.", {"member"}};
  Family<Gauge> regent_member_step_seconds{registry,
                                           "regent_member_step_seconds",
                                           "The median time that each member takes to make a write durable.",
                                           {"member"}};
  Family<Counter> regent_voter_changes_total{
      registry, "regent_voter_changes_total", "Changes of the voters: more-voters, fewer-voters or replaced.", {"why"}};

  // ---- backups in --backup-dir (server/features/backup/directory_backups.h) ------------------------------------------------------
  Single<Gauge> regent_backups_ended{registry, "regent_backups_ended",
                                     "1 if the cluster expects backups, but no running member makes them."};
  Single<Gauge> regent_backup_interval_seconds{registry, "regent_backup_interval_seconds",
                                               "The time between two backups of this member; 0 if none are scheduled."};
  Single<Gauge> regent_backup_last_success_timestamp_seconds{
      registry, "regent_backup_last_success_timestamp_seconds",
      "Unix time at which the newest backup of this member began; 0 if there is none."};
  Single<Counter> regent_backup_failures_total{registry, "regent_backup_failures_total",
                                               "Backups of this member that failed."};
  Single<Gauge> regent_backup_duration_seconds{registry, "regent_backup_duration_seconds",
                                               "How long the last successful backup took."};
  Single<Gauge> regent_backup_size_bytes{registry, "regent_backup_size_bytes",
                                         "Size of the last backup, including the files that it shares with others."};

  // ---- a live move from etcd (storage/cluster/move_rows.h) ------------------------------------------------------------------
  Single<Gauge> regent_move_following{registry, "regent_move_following",
                                      "1 while etcd answers this cluster's clients."};
  Single<Gauge> regent_move_lag_seconds{registry, "regent_move_lag_seconds", "How far the copy is behind etcd."};
  Single<Gauge> regent_move_differs{registry, "regent_move_differs",
                                    "1 if a hash or a compared read differed from etcd's."};
  Single<Gauge> regent_move_warnings{registry, "regent_move_warnings", "How many warnings regent move status shows."};

  Family<Gauge> regent_kubernetes_api_servers{
      registry,
      "regent_kubernetes_api_servers",
      "Live API servers. Absent on spares, without a leader, and if the store holds no Kubernetes.",
      {"prefix"}};
  Single<Gauge> regent_kubernetes_api_servers_min{registry, "regent_kubernetes_api_servers_min",
                                                  "The value of --kubernetes-min-api-servers; 0 on spares."};
  Single<Gauge> regent_kubernetes_proxy_connections{registry, "regent_kubernetes_proxy_connections",
                                                    "Clients of the proxy for Kubernetes' API servers."};
  Family<Counter> regent_kubernetes_proxy_failures_total{
      registry,
      "regent_kubernetes_proxy_failures_total",
      "Connections that this proxy has closed: no_api_server, api_server_lost or too_many_connections.",
      {"reason"}};

  Single<Gauge> regent_witness_enabled{registry, "regent_witness_enabled", "1 if the cluster has a witness."};
  Single<Gauge> regent_witness_failing{registry, "regent_witness_failing",
                                       "1 if this member cannot use the witness's bucket."};

  // ---- the archive (server/features/archive/archive_status.h) -------------------------------------------------------------------
  Single<Gauge> regent_archive_enabled{registry, "regent_archive_enabled", "1 if the cluster has an archive."};
  Single<Gauge> regent_archive_restorable{registry, "regent_archive_restorable",
                                          "1 if the archive has a complete base."};
  Single<Gauge> regent_archive_age_seconds{registry, "regent_archive_age_seconds",
                                           "The age of the newest second that can be restored."};
  Single<Gauge> regent_archive_interval_seconds{registry, "regent_archive_interval_seconds",
                                                "The setting archive-interval."};
  Single<Gauge> regent_archive_revision{registry, "regent_archive_revision",
                                        "The newest revision that can be restored."};
  Single<Gauge> regent_archive_holes{registry, "regent_archive_holes", "Periods that cannot be restored."};
  Single<Gauge> regent_archive_failing{registry, "regent_archive_failing",
                                       "1 if the leader or this member cannot use the bucket."};
  Single<Gauge> regent_archive_incident{registry, "regent_archive_incident",
                                        "1 if a failed verification or another history waits for regent confirm."};
  Single<Gauge> regent_archive_verified_timestamp_seconds{
      registry, "regent_archive_verified_timestamp_seconds",
      "Unix time of the last successful verification; 0 if there was none."};
  Single<Gauge> regent_archive_spool_bytes{registry, "regent_archive_spool_bytes",
                                           "Objects that wait for the bucket on the disk of this member."};
  Single<Counter> regent_archive_sent_bytes_total{registry, "regent_archive_sent_bytes_total",
                                                  "Bytes of the objects that this member has stored."};
  Single<Counter> regent_archive_failures_total{registry, "regent_archive_failures_total",
                                                "Uploads and lists of this member that failed."};

  // ---- proposals, apply and reads ----------------------------------------------------------------------------------
  Single<Gauge> server_proposals_committed_total{registry, "etcd_server_proposals_committed_total",
                                                 "The index of the last committed entry."};
  Single<Gauge> server_proposals_applied_total{registry, "etcd_server_proposals_applied_total",
                                               "The index of the last applied entry."};
  Single<Gauge> server_proposals_pending{registry, "etcd_server_proposals_pending",
                                         "Proposals waiting for their result."};
  Single<Counter> server_proposals_failed_total{registry, "etcd_server_proposals_failed_total",
                                                "Proposals that failed."};
  Single<Counter> server_slow_apply_total{registry, "etcd_server_slow_apply_total",
                                          "Entries that took too long to apply, probably because of a slow disk."};
  Single<Counter> server_slow_read_indexes_total{registry, "etcd_server_slow_read_indexes_total",
                                                 "Read index requests that were slow or timed out."};
  Single<Counter> server_read_indexes_failed_total{registry, "etcd_server_read_indexes_failed_total",
                                                   "Read index requests that failed."};
  Single<Gauge> server_snapshot_apply_in_progress_total{registry, "etcd_server_snapshot_apply_in_progress_total",
                                                        "1 while a received snapshot is being installed, 0 otherwise."};
  Single<Gauge> server_quota_backend_bytes{registry, "etcd_server_quota_backend_bytes", "The store's quota in bytes."};
  Family<Histogram> server_apply_duration_seconds{registry,
                                                  "etcd_server_apply_duration_seconds",
                                                  "How long applying a request took.",
                                                  {"op", "success", "version"},
                                                  kFromTenthOfMillisecond};
  Family<Histogram> server_range_duration_seconds{registry,
                                                  "etcd_server_range_duration_seconds",
                                                  "How long reading a range took.",
                                                  {"success"},
                                                  kFromTenthOfMillisecond};
  Family<Histogram> server_request_duration_seconds{registry,
                                                    "etcd_server_request_duration_seconds",
                                                    "How long a request took in the server, from start to result.",
                                                    {"success", "type"},
                                                    kFromOneMillisecond};
  Family<Counter> server_client_requests_total{registry,
                                               "etcd_server_client_requests_total",
                                               "Client requests, by the API version that the client reports.",
                                               {"client_api_version", "type"}};

  // ---- health ------------------------------------------------------------------------------------------------------
  Single<Counter> server_health_success{registry, "etcd_server_health_success", "Passed checks of /health."};
  Single<Counter> server_health_failures{registry, "etcd_server_health_failures", "Failed checks of /health."};
  Family<Gauge> server_healthcheck{
      registry, "etcd_server_healthcheck", "The last result of a health check.", {"name", "type"}};
  Family<Counter> server_healthchecks_total{
      registry, "etcd_server_healthchecks_total", "Health checks done.", {"name", "status", "type"}};

  // ---- the store ---------------------------------------------------------------------------------------------------
  Single<Counter> mvcc_put_total{registry, "etcd_mvcc_put_total", "Puts seen by this member."};
  Single<Counter> mvcc_delete_total{registry, "etcd_mvcc_delete_total", "Deletes seen by this member."};
  Single<Counter> mvcc_range_total{registry, "etcd_mvcc_range_total", "Ranges seen by this member."};
  Single<Counter> mvcc_txn_total{registry, "etcd_mvcc_txn_total", "Transactions seen by this member."};
  Single<Gauge> mvcc_db_total_size_in_bytes{registry, "etcd_mvcc_db_total_size_in_bytes",
                                            "Size of the store on disk in bytes."};
  Single<Gauge> mvcc_db_total_size_in_use_in_bytes{registry, "etcd_mvcc_db_total_size_in_use_in_bytes",
                                                   "Bytes of the store that are in use."};
  Single<Gauge> mvcc_db_open_read_transactions{registry, "etcd_mvcc_db_open_read_transactions",
                                               "Open read views of the store."};
  Single<Histogram> mvcc_hash_duration_seconds{registry, "etcd_mvcc_hash_duration_seconds",
                                               "How long hashing the store took.", Buckets{0.01, 2, 15}};
  Single<Histogram> mvcc_hash_rev_duration_seconds{registry, "etcd_mvcc_hash_rev_duration_seconds",
                                                   "How long hashing the store at a revision took.",
                                                   Buckets{0.01, 2, 15}};
  Single<Gauge> debugging_mvcc_keys_total{registry, "etcd_debugging_mvcc_keys_total", "Keys."};
  Single<Gauge> debugging_mvcc_current_revision{registry, "etcd_debugging_mvcc_current_revision",
                                                "The store's revision."};
  Single<Gauge> debugging_mvcc_compact_revision{registry, "etcd_debugging_mvcc_compact_revision",
                                                "The revision of the last compaction; -1 before the first."};
  Single<Gauge> debugging_mvcc_total_put_size_in_bytes{registry, "etcd_debugging_mvcc_total_put_size_in_bytes",
                                                       "Bytes of keys and values put."};
  Single<Counter> debugging_mvcc_db_compaction_keys_total{registry, "etcd_debugging_mvcc_db_compaction_keys_total",
                                                          "Versions removed by compactions."};
  Single<Gauge> debugging_mvcc_db_compaction_last{registry, "etcd_debugging_mvcc_db_compaction_last",
                                                  "When the last compaction ended (Unix time); 0 if none yet."};
  Single<Histogram> debugging_mvcc_db_compaction_pause_duration_milliseconds{
      registry, "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
      "How long a step of a compaction blocked other work.", Buckets{1, 2, 13}};
  Single<Histogram> debugging_mvcc_db_compaction_total_duration_milliseconds{
      registry, "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds", "How long a compaction took.",
      Buckets{100, 2, 14}};
  Single<Histogram> debugging_mvcc_index_compaction_pause_duration_milliseconds{
      registry, "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
      "How long the compaction of the index blocked other work.", Buckets{0.5, 2, 14}};

  // ---- watches and leases ------------------------------------------------------------------------------------------
  Single<Counter> debugging_mvcc_events_total{registry, "etcd_debugging_mvcc_events_total", "Events sent to watchers."};
  Single<Gauge> debugging_mvcc_pending_events_total{registry, "etcd_debugging_mvcc_pending_events_total",
                                                    "Events waiting to be sent."};
  Single<Gauge> debugging_mvcc_slow_watcher_total{registry, "etcd_debugging_mvcc_slow_watcher_total",
                                                  "Watchers that are not up to date."};
  Single<Gauge> debugging_mvcc_watch_stream_total{registry, "etcd_debugging_mvcc_watch_stream_total", "Watch streams."};
  Single<Gauge> debugging_mvcc_watcher_total{registry, "etcd_debugging_mvcc_watcher_total", "Watchers."};
  Single<Histogram> debugging_server_watch_send_loop_watch_stream_duration_seconds{
      registry, "etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds",
      "How long sending the events of one response took.", kFromOneMillisecond};
  Single<Histogram> debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds{
      registry, "etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds",
      "How long it took to send the events of one response, per event.", kFromOneMillisecond};
  Single<Histogram> debugging_server_watch_send_loop_control_stream_duration_seconds{
      registry, "etcd_debugging_server_watch_send_loop_control_stream_duration_seconds",
      "How long sending a created or cancelled response took.", kFromOneMillisecond};
  Single<Histogram> debugging_server_watch_send_loop_progress_duration_seconds{
      registry, "etcd_debugging_server_watch_send_loop_progress_duration_seconds",
      "How long sending a progress response took.", kFromOneMillisecond};
  Single<Counter> debugging_lease_granted_total{registry, "etcd_debugging_lease_granted_total", "Leases granted."};
  Single<Counter> debugging_lease_renewed_total{registry, "etcd_debugging_lease_renewed_total",
                                                "Lease renewals seen by the leader."};
  Single<Counter> debugging_lease_revoked_total{registry, "etcd_debugging_lease_revoked_total", "Leases revoked."};
  Single<Histogram> debugging_lease_ttl_total{registry, "etcd_debugging_lease_ttl_total",
                                              "The time to live of granted leases in seconds.", Buckets{1, 2, 24}};
  Single<Counter> debugging_server_lease_expired_total{registry, "etcd_debugging_server_lease_expired_total",
                                                       "Leases expired."};

  // ---- auth and alarms ---------------------------------------------------------------------------------------------
  Single<Gauge> debugging_auth_revision{registry, "etcd_debugging_auth_revision", "The revision of the auth store."};
  Family<Gauge> debugging_server_alarms{
      registry, "etcd_debugging_server_alarms", "Alarms raised, by member and type.", {"alarm_type", "server_id"}};

  // ---- the disk ----------------------------------------------------------------------------------------------------
  Single<Histogram> disk_wal_fsync_duration_seconds{registry, "etcd_disk_wal_fsync_duration_seconds",
                                                    "How long a sync of the log took.", kFromOneMillisecond};
  Single<Histogram> disk_wal_write_duration_seconds{registry, "etcd_disk_wal_write_duration_seconds",
                                                    "How long a write to the log took.", kFromOneMillisecond};
  Single<Gauge> disk_wal_write_bytes_total{registry, "etcd_disk_wal_write_bytes_total", "Bytes written to the log."};
  Single<Histogram> disk_backend_commit_duration_seconds{registry, "etcd_disk_backend_commit_duration_seconds",
                                                         "How long the commit of a batch to the store took.",
                                                         kFromOneMillisecond};
  Single<Histogram> debugging_disk_backend_commit_rebalance_duration_seconds{
      registry, "etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
      "Time spent rebalancing pages in a commit. Always empty, as this store has no such step.", kFromOneMillisecond};
  Single<Histogram> debugging_disk_backend_commit_spill_duration_seconds{
      registry, "etcd_debugging_disk_backend_commit_spill_duration_seconds",
      "Time spent spilling pages in a commit. Always empty, as this store has no such step.", kFromOneMillisecond};
  Single<Histogram> debugging_disk_backend_commit_write_duration_seconds{
      registry, "etcd_debugging_disk_backend_commit_write_duration_seconds", "Time spent writing in a commit.",
      kFromOneMillisecond};
  Single<Histogram> disk_backend_snapshot_duration_seconds{registry, "etcd_disk_backend_snapshot_duration_seconds",
                                                           "How long a backup of the store took.",
                                                           Buckets{0.01, 2, 17}};
  Single<Histogram> disk_backend_defrag_duration_seconds{registry, "etcd_disk_backend_defrag_duration_seconds",
                                                         "How long a defragmentation took.", Buckets{0.1, 2, 13}};
  Single<Gauge> disk_defrag_inflight{registry, "etcd_disk_defrag_inflight",
                                     "1 while a defragmentation runs, 0 otherwise."};
  Single<Histogram> snap_fsync_duration_seconds{registry, "etcd_snap_fsync_duration_seconds",
                                                "How long a sync of a snapshot took.", kFromOneMillisecond};
  Single<Histogram> snap_db_fsync_duration_seconds{registry, "etcd_snap_db_fsync_duration_seconds",
                                                   "How long a sync of a received snapshot took.", kFromOneMillisecond};
  Single<Histogram> snap_db_save_total_duration_seconds{registry, "etcd_snap_db_save_total_duration_seconds",
                                                        "How long saving a received snapshot took.",
                                                        Buckets{0.1, 2, 10}};
  Single<Histogram> debugging_snap_save_marshalling_duration_seconds{
      registry, "etcd_debugging_snap_save_marshalling_duration_seconds", "How long encoding a snapshot took.",
      kFromOneMillisecond};
  Single<Histogram> debugging_snap_save_total_duration_seconds{registry,
                                                               "etcd_debugging_snap_save_total_duration_seconds",
                                                               "How long saving a snapshot took.", kFromOneMillisecond};

  // ---- the network -------------------------------------------------------------------------------------------------
  Single<Counter> network_client_grpc_sent_bytes_total{registry, "etcd_network_client_grpc_sent_bytes_total",
                                                       "Bytes of messages sent to clients."};
  Single<Counter> network_client_grpc_received_bytes_total{registry, "etcd_network_client_grpc_received_bytes_total",
                                                           "Bytes of messages received from clients."};
  Family<Counter> network_server_stream_failures_total{registry,
                                                       "etcd_network_server_stream_failures_total",
                                                       "Streams that failed on the server's side.",
                                                       {"API", "Type"}};
  Family<Gauge> network_known_peers{
      registry, "etcd_network_known_peers", "1 for each known peer.", {"Local", "Remote"}};
  Family<Gauge> network_active_peers{
      registry, "etcd_network_active_peers", "1 for each connected peer.", {"Local", "Remote"}};
  Family<Counter> network_disconnected_peers_total{
      registry, "etcd_network_disconnected_peers_total", "Disconnections of peers.", {"Local", "Remote"}};
  Family<Histogram> network_peer_round_trip_time_seconds{registry,
                                                         "etcd_network_peer_round_trip_time_seconds",
                                                         "The round trip time between members.",
                                                         {"To"},
                                                         Buckets{0.0001, 2, 16}};
  Family<Counter> network_snapshot_send_success{
      registry, "etcd_network_snapshot_send_success", "Snapshots that were sent.", {"To"}};
  Family<Gauge> network_snapshot_send_inflights_total{
      registry, "etcd_network_snapshot_send_inflights_total", "Snapshots that are being sent.", {"To"}};
  Family<Counter> network_snapshot_send_failures{
      registry, "etcd_network_snapshot_send_failures", "Snapshots that could not be sent.", {"To"}};
  Family<Histogram> network_snapshot_send_total_duration_seconds{registry,
                                                                 "etcd_network_snapshot_send_total_duration_seconds",
                                                                 "How long sending a snapshot took.",
                                                                 {"To"},
                                                                 Buckets{0.1, 2, 10}};
  Family<Counter> network_snapshot_receive_success{
      registry, "etcd_network_snapshot_receive_success", "Snapshots that were received.", {"From"}};
  Family<Gauge> network_snapshot_receive_inflights_total{
      registry, "etcd_network_snapshot_receive_inflights_total", "Snapshots that are being received.", {"From"}};
  Family<Counter> network_snapshot_receive_failures{
      registry, "etcd_network_snapshot_receive_failures", "Snapshots that could not be received.", {"From"}};
  Family<Histogram> network_snapshot_receive_total_duration_seconds{
      registry,
      "etcd_network_snapshot_receive_total_duration_seconds",
      "How long receiving a snapshot took.",
      {"From"},
      Buckets{0.1, 2, 10}};
  Family<Counter> network_peer_sent_bytes_total{
      registry, "etcd_network_peer_sent_bytes_total", "Bytes sent to a peer.", {"To"}};
  Family<Counter> network_peer_received_bytes_total{
      registry, "etcd_network_peer_received_bytes_total", "Bytes received from a peer.", {"From"}};
  Family<Counter> network_peer_sent_failures_total{
      registry, "etcd_network_peer_sent_failures_total", "Failed sends to a peer.", {"To"}};
  Family<Counter> network_peer_received_failures_total{
      registry, "etcd_network_peer_received_failures_total", "Failed receipts from a peer.", {"From"}};

  // ---- RPCs: counted by the RPC engine; the counters of every method start at zero ----------------------------------
  Family<Counter> grpc_server_started_total{
      registry, "grpc_server_started_total", "RPCs started.", {"grpc_method", "grpc_service", "grpc_type"}};
  Family<Counter> grpc_server_handled_total{registry,
                                            "grpc_server_handled_total",
                                            "RPCs completed, successful or not.",
                                            {"grpc_code", "grpc_method", "grpc_service", "grpc_type"}};
  Family<Counter> grpc_server_msg_received_total{
      registry, "grpc_server_msg_received_total", "Messages received.", {"grpc_method", "grpc_service", "grpc_type"}};
  Family<Counter> grpc_server_msg_sent_total{
      registry, "grpc_server_msg_sent_total", "Messages sent.", {"grpc_method", "grpc_service", "grpc_type"}};
  // Has values only with --metrics=extensive.
  Family<Histogram> grpc_server_handling_seconds{registry,
                                                 "grpc_server_handling_seconds",
                                                 "How long an RPC took from start to end.",
                                                 {"grpc_method", "grpc_service", "grpc_type"},
                                                 std::vector<double>{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}};

  // ---- client requests that the server refused ----------------------------------------------------------------------
  Family<Counter> client_refused_total{registry,
                                       "regent_client_refused_total",
                                       "Client requests refused and client connections closed by the server.",
                                       {"reason"}};

  // ---- the process (updated by server/base/runtime/metrics_process.h) ----------------------------------------------------
  Single<DoubleCounter> process_cpu_seconds_total{registry, "process_cpu_seconds_total",
                                                  "User and system CPU time in seconds."};
  Single<DoubleCounter> regent_log_lines_dropped_total{registry, "regent_log_lines_dropped_total",
                                                       "Log lines that an output did not take."};
  Single<Gauge> process_resident_memory_bytes{registry, "process_resident_memory_bytes", "Resident memory in bytes."};
  Single<Gauge> process_virtual_memory_bytes{registry, "process_virtual_memory_bytes", "Virtual memory in bytes."};
  Single<Gauge> process_virtual_memory_max_bytes{registry, "process_virtual_memory_max_bytes",
                                                 "The limit on virtual memory in bytes."};
  Single<Gauge> process_start_time_seconds{registry, "process_start_time_seconds",
                                           "When the process started (Unix time)."};
  Single<DoubleCounter> process_network_receive_bytes_total{registry, "process_network_receive_bytes_total",
                                                            "Bytes received in the network namespace of the process."};
  Single<DoubleCounter> process_network_transmit_bytes_total{registry, "process_network_transmit_bytes_total",
                                                             "Bytes sent in the network namespace of the process."};
  Single<Gauge> process_open_fds{registry, "process_open_fds", "Open file descriptors."};
  Single<Gauge> process_max_fds{registry, "process_max_fds", "The limit on open file descriptors."};
  Single<Gauge> os_fd_used{registry, "os_fd_used", "File descriptors in use."};
  Single<Gauge> os_fd_limit{registry, "os_fd_limit", "The limit on file descriptors."};

  // ---- always zero: kept because dashboards query them --------------------------------------------------------------
  Single<Counter> debugging_store_expires_total{registry, "etcd_debugging_store_expires_total", "Always 0."};
  Single<Counter> debugging_store_watch_requests_total{registry, "etcd_debugging_store_watch_requests_total",
                                                       "Always 0."};
  Single<Gauge> debugging_store_watchers{registry, "etcd_debugging_store_watchers", "Always 0."};
  Single<Gauge> grpc_proxy_cache_hits_total{registry, "etcd_grpc_proxy_cache_hits_total", "Always 0."};
  Single<Gauge> grpc_proxy_cache_keys_total{registry, "etcd_grpc_proxy_cache_keys_total", "Always 0."};
  Single<Gauge> grpc_proxy_cache_misses_total{registry, "etcd_grpc_proxy_cache_misses_total", "Always 0."};
  Single<Counter> grpc_proxy_events_coalescing_total{registry, "etcd_grpc_proxy_events_coalescing_total", "Always 0."};
  Single<Gauge> grpc_proxy_watchers_coalescing_total{registry, "etcd_grpc_proxy_watchers_coalescing_total",
                                                     "Always 0."};
};

}  // namespace regent::server
