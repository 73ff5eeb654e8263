// Decides how long a leader gathers writes before it proposes them.
//
// A batch costs syncs, messages and wake-ups on every member, several times as much CPU as a write in it. So a batch waits
// for as many writes as were uncommitted at once before the last batch:
//   * A lone client never waits.
//   * A few clients that await their answers fall into step, and their batch begins when the last of them is back.
//   * Independent writes make the batches grow, until the limit of time ends each wait.
// That limit counts from the start of the last batch, and follows the time that a commit takes. So fast machines wait less, and
// the first write after a pause does not wait.
#pragma once

#include <cstdint>
#include <optional>

#include "raft/types.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

class BatchPace {
 public:
  // Call it whenever further writes have been gathered. Returns how long they wait for more; 0: not at all.
  Duration OnGathered(uint64_t gathered, uint64_t uncommitted, MonotonicTime now);
  // The gathered writes were proposed, and end at `last`.
  void OnBatch(raft::Index last, MonotonicTime now);
  // Returns how long a batch has taken, if this ends one that was timed.
  std::optional<Duration> OnCommitted(raft::Index commit, MonotonicTime now);

 private:
  struct Timed {
    raft::Index last;
    MonotonicTime begun;
  };

  uint64_t at_once_ = 0;  // the most writes that were gathered or uncommitted since the last batch
  uint64_t expected_ = 0;
  MonotonicTime begun_;         // of the last batch
  std::optional<Timed> timed_;  // an uncommitted batch
  Duration commit_time_{0};     // a moving average
};

}  // namespace regent::server
