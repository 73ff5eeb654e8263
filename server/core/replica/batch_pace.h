// Adaptive group commit: decides how long a leader gathers writes before it proposes them as one batch.
//
// Each batch has a fixed cost in syncs, messages and wake-ups on every member, which takes several times the CPU of one
// write. But waiting adds latency. So the leader waits only for the writes that it can expect: as many as were in
// flight at once (gathered or uncommitted) before the last batch, at most 16. As a result:
//   * A lone client never waits.
//   * A few clients that each await their answer become synchronized, and their batch begins when the last of them has
//     sent its next write.
//   * Independent writes make the batches grow, until a time limit ends each wait.
// The time limit is three times the average duration of a commit, at most 3 ms, and counts from the start of the last
// batch. So fast machines wait less, and the first write after a pause does not wait.
#pragma once

#include <cstdint>
#include <optional>

#include "raft/types.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

class BatchPace {
 public:
  // Call it whenever further writes have arrived. `gathered` counts the writes that wait for the next batch, and
  // `uncommitted` the log entries that are proposed but not committed. Returns how long to wait for more writes; 0:
  // propose now.
  Duration OnGathered(uint64_t gathered, uint64_t uncommitted, MonotonicTime now);
  // Call it when the gathered writes have been proposed. `last` is the log index of the last write.
  void OnBatch(raft::Index last, MonotonicTime now);
  // Call it when the commit index rises. One batch at a time is timed; if `commit` covers that batch, returns the time
  // from its proposal to its commit.
  std::optional<Duration> OnCommitted(raft::Index commit, MonotonicTime now);

 private:
  struct Timed {
    raft::Index last;
    MonotonicTime begun;
  };

  uint64_t at_once_ = 0;        // the most writes that were gathered or uncommitted since the last batch
  uint64_t expected_ = 0;       // the number of writes for which the next batch waits
  MonotonicTime begun_;         // when the last batch was proposed
  std::optional<Timed> timed_;  // the uncommitted batch that is being timed
  Duration commit_time_{0};     // a moving average
};

}  // namespace regent::server
