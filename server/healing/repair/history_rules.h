// An application that never compacts fills the quota with old versions of its keys, the *history*, and then all writes
// fail. These pure functions decide how much of the oldest history the leader of a self-healing cluster compacts
// (history_trimmer.h). History is *recent* for five minutes, in which watchers can resume and lists can continue.
//
//   the store is at       the leader compacts                 until the store is at
//   80% of the quota      history that is not recent          70%
//   95% of the quota      also recent history                 85%, where the alarm NOSPACE can end (space_keeper.h)
//   a new alarm NOSPACE   also recent history                 85%, or less if two of the largest requests need that
//   a lasting alarm       all history that is not recent, or if that frees too little, all history
//
// An alarm lasts if the disks are full, and then nothing tells how much space is missing.
//
// A compaction must free 1% of the quota, or else end the alarm. Otherwise, a store that is full of live data would lose
// each old version at once, for no gain.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

#include "absl/functional/function_ref.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

inline constexpr Duration kRecentHistory = std::chrono::minutes(5);

// Revisions carry no time, so each member notes when it has seen which revision.
class RevisionTimes {
 public:
  void Note(MonotonicTime now, int64_t revision);
  // A revision that the store had reached kRecentHistory before the last note. 0: the notes do not reach back that far.
  int64_t old_revision() const { return old_revision_; }

 private:
  struct Seen {
    MonotonicTime at;
    int64_t revision = 0;
  };
  std::deque<Seen> recent_;  // oldest first, seconds apart
  int64_t old_revision_ = 0;
};

// The state of an alarm NOSPACE that a member has raised. A client's alarm counts as none.
enum class SpaceAlarmAge : uint8_t { kNone, kNew, kLasting };

struct HistoryFacts {
  int64_t used_bytes = 0;   // as the quota counts them
  int64_t quota_bytes = 0;  // the smallest among the members; 0 or less: none
  int64_t request_bytes_max = 0;
  SpaceAlarmAge alarm = SpaceAlarmAge::kNone;
  int64_t old_revision = 0;  // RevisionTimes::old_revision
  int64_t revision = 0;
};

struct HistoryCut {
  int64_t revision = 0;  // at which to compact
  int64_t freed_bytes = 0;
  bool takes_recent = false;
  bool operator==(const HistoryCut&) const = default;
};

// The store's size below which the alarm NOSPACE can end.
inline int64_t AlarmEndsBelow(int64_t quota_bytes) { return quota_bytes / 10 * 9; }

// False if ChooseHistoryCut returns nothing, whatever the history is. Ignores the revisions.
bool NeedsSpace(const HistoryFacts& facts);

// `freed_by` returns the bytes that a compaction at a revision would free, which is 0 up to the compacted revision. It is
// called about once for each bit of the revision.
std::optional<HistoryCut> ChooseHistoryCut(const HistoryFacts& facts, absl::FunctionRef<int64_t(int64_t)> freed_by);

}  // namespace regent::server
