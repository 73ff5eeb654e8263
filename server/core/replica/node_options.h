// What a node is made of: its identity, its limits, and the seams for time, disk, network and chance.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/contract/limits.h"
#include "raft/options.h"
#include "server/base/planted/mutants.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/response_memory.h"
#include "server/base/runtime/stoppable_loop.h"
#include "server/core/replica/applied_change.h"
#include "server/core/replica/compaction_planner.h"
#include "server/core/replica/flusher.h"
#include "server/core/replica/log_driver.h"
#include "server/core/replica/node_event.h"
#include "server/core/replica/purger.h"
#include "server/core/replica/snapshot_storage.h"
#include "server/core/watch/watch_hub.h"
#include "server/transport/messages/transport.h"
#include "storage/archive/bucket.h"
#include "storage/disk/applied_file.h"
#include "storage/disk/newest_format.h"
#include "storage/disk/reserve_file.h"
#include "storage/log/log_store.h"
#include "storage/state/state_machine.h"

namespace regent::server {

// When the members compare their data (server/healing/repair/data_comparison.h).
struct ComparisonOptions {
  Duration interval{0};             // the leader compares all members this often; 0: never
  Duration compaction_interval{0};  // it looks this often for a new compaction, and then compares; 0: never
  bool at_start = false;            // a member that starts with data compares itself before it serves clients
  Duration healing_interval{0};     // instead of an `interval` of 0, while healing is on
};

// The seams of server/healing/witness. They are called only once the cluster has a witness, or tests one.
struct WitnessOptions {
  std::function<std::unique_ptr<storage::Bucket>(const std::string& access)> open_bucket;  // see storage::WitnessRecord
  std::function<std::unique_ptr<StoppableLoop>(const std::string& name)> new_loop;         // for tasks that block
};

struct NodeOptions {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  std::string name;
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  std::string version;  // of this program, for texts that tell others to upgrade
  uint8_t command_format_max = storage::NewestCommandFormat();  // that this member can read; tests play other versions
  Duration rollback_period = std::chrono::days(7);              // see upgrade_rules.h
  uint64_t incarnation = 0;  // of the data directory, published to the other members; 0: none
  // SHA-256 of this member's public key (32 bytes), published to the other members. Empty: the members do not know each
  // other by their keys, so no node can join with a token.
  std::string key;
  std::string zone;  // --zone; empty: not given. A Kubernetes label value
  bool self_healing =
      false;  // the cluster heals itself from its creation on (server/healing/controller/own_settings.h)
  bool repairs_itself = false;    // another process can replace this member's data, or go on as a spare
  bool makes_backups = false;     // --backup-dir is given
  std::string standbys_at_start;  // the setting `standbys` of a cluster that begins to heal itself; empty: none
  // Such a cluster also gets the setting event-guard=on.
  bool event_guard_at_start = false;
  // From the cluster file in --join, if there is one (server/startup/start/cluster_file.h).
  std::vector<api::SettingRequest> first_settings;
  // The members of the cluster that this member joins, as the others reported them. Empty if log and store know the
  // members, or if this member is alone.
  std::vector<api::Member> joining;
  std::vector<storage::AppliedEntry> applied;  // what save_applied has stored before this start
  uint64_t repairs = 0;                        // of this node in a row (server/startup/start/repair.h)
  int64_t repaired_at = 0;                     // Unix seconds

  std::chrono::milliseconds heartbeat_interval{100};
  std::chrono::milliseconds election_timeout{1000};

  bool strict_reconfiguration = true;  // refuse membership changes that could cost the quorum
  int64_t learners_max = 1;

  size_t request_bytes_max = api::kMaxRequestBytesDefault;  // the largest encoded command
  size_t proposals_waiting_max = 100'000;                   // accepted, but not yet taken by the raft loop
  size_t proposals_waiting_bytes_max = 256 << 20;           // of their commands; again of those held, and of those sent
  uint64_t unapplied_entries_max = 5'000;  // committed but not applied; beyond it, proposals are refused
  int64_t quota_bytes = 0;                 // the state machine's quota; 0 or less: none
  bool quota_is_default = false;           // as in storage::StateMachineOptions

  Duration slow_request = std::chrono::milliseconds(100);  // slower requests are logged (slow_requests.h)

  Duration disk_stall_max =
      std::chrono::seconds(20);   // a write of the log or a read of the store that takes longer ends the process
  size_t lease_revokes_max = 32;  // leases revoked by one command
  ComparisonOptions comparison;
  WitnessOptions witness;
  Duration scrub_interval{0};  // server/healing/repair/scrub.h; 0: never
  Duration repair_delay{0};    // for this long after the start, another process would postpone a repair
  std::shared_ptr<ResponseMemory> response_memory = std::make_shared<ResponseMemory>();
  std::shared_ptr<ClientMemory> client_memory = std::make_shared<ClientMemory>();  // for the leases

  // Each struct is defined beside the class that it configures.
  LogDriverOptions log;
  FlushOptions flush;
  SnapshotOptions snapshots;
  PurgeOptions purge;
  CompactionPolicy compaction;  // automatic compaction; off by default
  WatchOptions watch;
  raft::CoreOptions raft;  // its ticks are derived from heartbeat_interval and election_timeout

  // The wall clock: for one metric, which stays 0 without it, and for the times of voter changes. From any thread.
  std::function<double()> unix_seconds;
  // For join commands, if the address can differ from peer_urls. From any thread.
  std::function<std::vector<std::string>()> current_peer_urls;
  // Draws the secret of a join token (16 bytes). Null: from the system's cryptographic generator.
  std::function<std::string()> draw_secret;
  // On the raft loop, once per loss: no leader has been known for three election timeouts.
  std::function<void()> on_leader_lost;
  // On the raft loop, repeatedly: the node is not ready, because there is no quorum. It answers what it can alone.
  std::function<void()> on_waiting_for_quorum;
  // On the raft loop: whether other members should answer this one's clients (server/healing/health/own_progress.h). May be null.
  std::function<void(bool)> on_slow_disk;
  // On the raft loop, at start and after every change of the members that the transport must connect to.
  std::function<void(const std::vector<api::Member>&)> on_members;
  // On the apply loop, before the applied index covers the logins. May be null.
  std::function<void(const std::vector<api::Login>&)> on_logins;
  // On the apply loop, before callers are answered and before the purge goes on. May be null.
  std::function<void(const AppliedChange&)> on_applied;
  // On the raft loop: this member has sent an OfferToLead. May be null.
  std::function<void(uint64_t member)> on_offer_to_lead;
  // On the raft loop: a takeover at the witness has begun to need the site's uplink, or no longer needs it. May be null.
  std::function<void(bool is_pending)> on_takeover;
  // On the raft loop: the memory and the load of this machine. The node knows its disk space itself. May be null.
  std::function<Capacity()> capacity;
  // On the raft loop: a number of its own for each read of the store that waits for the disk. May be null.
  std::function<std::vector<uint64_t>()> running_reads;
  // On the safety loop, one call at a time: makes the entries durable for the next start. May be null.
  std::function<void(const std::vector<storage::AppliedEntry>&)> save_applied;
  // On the apply loop: writes the small files of the data directory again if they are damaged. DataLoss: the store is
  // damaged. May be null.
  std::function<absl::Status()> mend_files;
  // On the raft loop: whether the next start would find what a repair needs. Null: it would.
  std::function<bool()> can_be_repaired;
  // On the raft loop or the apply loop, and perhaps repeatedly.
  std::function<void(NodeEvent)> on_event = [](const NodeEvent&) {};
  // The disk failed or broke a guarantee. This must end the process with a non-zero status. If it returns, the node
  // acknowledges nothing any more.
  std::function<void(const std::string& why)> on_fatal;

  NodeMutants mutants;

  int64_t UnixSeconds() const { return unix_seconds ? static_cast<int64_t>(unix_seconds()) : 0; }
  size_t named_writes_bytes_max = 16 << 20;  // see named_writes.h

  Duration request_timeout() const { return api::RequestTimeout(election_timeout); }
  // In seconds; a shorter TTL is raised to it.
  int64_t lease_ttl_min() const { return (3 * election_timeout.count() / 2 + 999) / 1000; }
};

// The loops, the disk, the network and the seed. All must outlive the node, except `log` and `state_machine`, which
// must live until the loops have ended.
struct NodeSeams {
  Loop& raft_loop;
  Loop& log_loop;
  Loop& apply_loop;
  Loop& watch_loop;
  Loop& background;
  storage::LogStore& log;
  storage::StateMachine& state_machine;
  Transport& transport;
  uint64_t seed = 0;  // must differ at every start
  Metrics& metrics;
  storage::ReserveFile* reserve = nullptr;  // space for a full disk, used on the log loop; null: none is kept
  SnapshotStorage* snapshots = nullptr;     // null: this node is alone and stays alone

  // No client's request may delay what safety or elections depend on. So `background` runs only the member's own jobs,
  // such as flushes and the transfers of snapshots, and every job that a client can ask for runs on one of these three
  // pools. Only tests let them all be the same pool.
  Loop& calls = background;        // large reads, and calls that their own thread cannot resume (call_thread.h)
  Loop& disk_reads = background;   // small reads that need the disk, and the slices of ranges
  Loop& client_jobs = background;  // defragmentation, hashes, snapshots for clients, and watchers that catch up
  // Writes the small files that guard against a split brain. They are due within seconds, so they do not even wait for
  // the member's own jobs. Nothing whose duration grows with the data may run here.
  Loop& safety = background;
};

}  // namespace regent::server
