// A point-in-time restore needs to know the store's revision at each second, but revisions carry no time. So this class
// samples the revision once a second; a sample is called a note. It also decides when the next restore point is due,
// and builds it. A restore point is a revision up to which the cluster agrees, through Raft, to upload its changes to
// the archive. It carries the notes since the previous restore point.
//
// Every member takes notes, so a change of the leader loses none. The time of a note is rounded up, so a restore to a
// given second contains no later write.
//
// Only the leader sees each change at once. A follower may be cut off or behind, and a restart loses all notes. A note
// from before this member began to lead may therefore have a time that is later than the real write of its revision. A
// restore point records the highest revision for which that may be so (storage::TimeNote), and a restore warns about
// it.
//
// In all functions, `state` is the archive's replicated state, and `led_term` is the Raft term in which this member
// leads, or 0. Owner: the raft loop.
#pragma once

#include <deque>
#include <optional>

#include "server/features/archive/archive_clock.h"
#include "storage/cluster/archive_rows.h"
#include "storage/state/state_machine.h"

namespace regent::server {

class RestorePointMaker {
 public:
  RestorePointMaker(const storage::StateMachine& store, const Loop& loop, const ArchiveClock& clock)
      : store_(store), loop_(loop), clock_(clock) {}

  // Takes a note. Returns the delay until the next call, which is due just before the next full second.
  Duration Note(const storage::ArchiveState& state, uint64_t led_term);
  // Whether the leader should propose a restore point now. If there are changes, a restore point is due
  // `interval_seconds` after the previous one. It is due earlier in three cases: the store has grown by `bytes_max`,
  // users or roles have changed, or a compaction has passed the newest restore point. Returns false until the archive
  // has its first restore point, which ArchiveLead requests after it has contacted the bucket, so that the bucket's
  // clock can date it.
  bool IsDue(const storage::ArchiveState& state, int64_t interval_seconds, int64_t bytes_max) const;
  // Builds the next restore point at the store's current revision, for the caller to propose. It has no time and no
  // notes if no clock can be trusted.
  storage::RestorePointRow Next(const storage::ArchiveState& state, uint64_t led_term) const;

  // Whether keys, users or roles have changed since the newest restore point. May be called from any thread.
  bool HasChanges(const storage::ArchiveState& state) const;

 private:
  struct Noted {
    MonotonicTime at;
    int64_t revision = 0;
  };

  const storage::StateMachine& store_;
  const Loop& loop_;
  const ArchiveClock& clock_;
  std::deque<Noted> notes_;
  uint64_t led_term_ = 0;     // at the time of the last note
  int64_t late_through_ = 0;  // the notes up to this revision may be too late
  storage::RestorePoint newest_;
  // About when the newest restore point was made; nullopt: before this process began.
  std::optional<MonotonicTime> proposed_at_;
  std::optional<MonotonicTime> noted_at_;
  int64_t size_bytes_ = 0;
  int64_t grown_bytes_ = 0;  // the store's growth since the newest restore point
};

}  // namespace regent::server
