// The seams and the limits of a member's archiver.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "server/base/bucket/open_bucket.h"
#include "server/base/runtime/stoppable_loop.h"
#include "storage/archive/records.h"

namespace regent::server {

// Planted bugs (raft/planted_bug.h).
struct ArchiveMutants {
  bool ignores_other_histories = false;  // the leader keeps a timeline that a clone writes, too
  bool trusts_own_clock = false;         // the bucket's clock is ignored
  bool hides_holes = false;              // a base after a hole does not record it
  bool forgets_compacted = false;        // nothing keeps the events that a compaction removes
  bool rounds_time_down = false;
  bool drops_notes = false;
  bool halves_keep = false;
  bool deletes_nothing = false;
  bool follower_keeps_spool = false;
  bool counts_spooled_as_stored = false;
  bool checks_always = false;
  bool base_at_each_term = false;
  bool forks_at_each_term = false;
  bool verifies_across_holes = false;
  bool asks_on_raft_loop = false;
  bool trusts_base = false;  // it is not audited
  bool trusts_late_notes = false;
};

struct SpoolLimits {
  uint64_t free_bytes_min = 512 << 20;  // on the disk
  size_t objects_max = 50'000;          // their names are in memory
};

struct ArchiveOptions {
  std::function<std::unique_ptr<storage::Bucket>(const BucketOptions&)> open_bucket;
  // For tasks that block, at a low priority. Called only once the cluster has an archive.
  std::function<std::unique_ptr<StoppableLoop>(const std::string& name)> new_loop;

  size_t part_bytes = storage::kPartBytes;         // the same on all members
  int64_t restore_point_bytes = 4 << 20;           // so many new bytes do not wait for the interval
  uint64_t log_bytes_min = 16 << 20;               // a shorter log is no reason for a base
  Duration frozen_for = std::chrono::minutes(10);  // see kept_history.h
  std::chrono::milliseconds retry_pause{0};        // of the upkeep; it is real time
  SpoolLimits spool;
  ArchiveMutants mutants;
};

}  // namespace regent::server
