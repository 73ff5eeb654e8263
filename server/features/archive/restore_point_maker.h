// Notes the revision at each second, and makes the restore points that carry these notes into the log. Every member takes notes, so a
// change of the leader loses none. The time of a note is rounded up: a restore to a second has no write from after it.
//
// Only a leader sees each change at once. The others may be cut off or behind, and a restart loses all notes. So a restore point says up to
// which revision its notes may be late.
//
// Owner: the raft loop.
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

  // Returns the time until the next call, which is just before the next second. `led_term`: as in Node.
  Duration Note(const storage::ArchiveState& state, uint64_t led_term);
  // Changes wait for the interval, unless they are many, concern the users, or have been compacted. The first restore point of a
  // timeline is never due, because it should have the bucket's time.
  bool IsDue(const storage::ArchiveState& state, int64_t interval_seconds, int64_t bytes_max) const;
  storage::RestorePointRow Next(const storage::ArchiveState& state, uint64_t led_term) const;

  // Whether the store has changes that the newest restore point lacks. From any thread.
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
  uint64_t led_term_ = 0;     // at the last note
  int64_t late_through_ = 0;  // a revision
  storage::RestorePoint newest_;
  std::optional<MonotonicTime> proposed_at_;  // nullopt: not in this process
  std::optional<MonotonicTime> noted_at_;
  int64_t size_bytes_ = 0;
  int64_t grown_bytes_ = 0;  // since the newest restore point
};

}  // namespace regent::server
