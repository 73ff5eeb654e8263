// Compacts the oldest history of a self-healing cluster that runs out of space, by the rules of history_rules.h, and
// logs what it has compacted. This also helps Kubernetes, which compacts only after a put that the alarm NOSPACE refuses.
//
// The compaction is an ordinary one. So the archive still gets the compacted changes (kept_history.h), and clients that
// compact at an earlier revision get ErrCompacted, as they do if another client was faster. A cluster that follows etcd
// or kine must keep the history of that source, so it is left alone.
//
// Every member notes the times of revisions, so that a new leader knows them. A process that has just started takes all
// history for recent.
//
// Owner: the raft loop. The sizes of the history are read on the apply loop, which no long job of the member delays.
#pragma once

#include <optional>

#include "server/core/replica/proposer.h"
#include "server/healing/repair/history_rules.h"

namespace regent::server {

class HistoryTrimmer {
 public:
  HistoryTrimmer(Replica& replica, Proposer& proposer) : replica_(replica), proposer_(proposer) {}

  // Call it at every heartbeat interval, on every member. `has_alarm`: a member has raised NOSPACE.
  void Observe(bool has_alarm);
  // Call it after Observe, while this member leads and healing is on. `quota_bytes`: as in HistoryFacts.
  void Trim(int64_t quota_bytes);

 private:
  SpaceAlarmAge AlarmAge() const;
  void Compact(const HistoryFacts& facts, const HistoryCut& cut, uint64_t term);

  Replica& replica_;
  Proposer& proposer_;
  RevisionTimes times_;
  std::optional<MonotonicTime> alarm_since_;  // when the alarm was first seen, or the last compaction during it
  bool is_busy_ = false;                      // with a decision or its compaction
};

}  // namespace regent::server
