// Decides when automatic compaction runs and at which revision, by etcd's rules. It depends only on the times and
// revisions passed to it. Every member calls Look, so that a new leader knows the past revisions, but Look returns a
// revision only on the leader.
//
// Periodic mode, with period P: Look is called every min(P, 1 h) / 10 and records the current revision. The records
// reach back P and one interval. The first compaction comes P after the start, every further one min(P, 1 h) after the
// last one, at the oldest recorded revision. A failed compaction is retried at the next Look.
//
// Revision mode, keeping N revisions: Look is called every five minutes and compacts at the current revision minus N,
// unless the last compaction was at that revision.
#pragma once

#include <deque>
#include <optional>

#include "api/contract/types.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

// At most one of the two is set. If neither is, automatic compaction is off.
struct CompactionPolicy {
  Duration period{0};
  int64_t revisions = 0;

  bool off() const { return period.count() == 0 && revisions == 0; }
};

class CompactionPlanner {
 public:
  // `now` and `current`: time and revision at the start of the node.
  CompactionPlanner(CompactionPolicy policy, MonotonicTime now, api::Revision current);

  // The time to wait before the next Look.
  Duration interval() const;

  // Returns the revision to compact at now, if any.
  std::optional<api::Revision> Look(MonotonicTime now, api::Revision current, bool leads);

  // The compaction that Look returned succeeded, or was already done. Not called if it failed.
  void Compacted(MonotonicTime now, api::Revision at);

 private:
  std::optional<api::Revision> LookByTime(MonotonicTime now, api::Revision current, bool leads);

  const CompactionPolicy policy_;
  MonotonicTime last_success_;         // periodic: the last successful compaction, or the start
  bool first_ = true;                  // periodic: no compaction was returned yet
  std::deque<api::Revision> noted_;    // periodic: recorded at the start and at every Look, oldest first
  std::optional<api::Revision> last_;  // revision mode: where the last compaction was
};

}  // namespace regent::server
