// Decides how fast a leader sends snapshots: as fast as the hardware allows, until its clients' writes suffer.
//
// Between copies, it learns the usual p99 of the time that a commit takes. During one, each commit that takes much longer lowers
// the rate, and all others raise it a little. The rate thus settles where one commit in a hundred is slow. It has a floor, because
// the cluster may not be highly available until the copy is complete.
#pragma once

#include <cstdint>

#include "server/base/runtime/loop.h"

namespace regent::server {

class CopyPace {
 public:
  // For each transfer, in bytes a second.
  struct Rates {
    uint64_t lowest = 32 << 20;
    uint64_t highest = 1 << 30;
    uint64_t unmeasured = 64 << 20;  // of a member that does not lead, and so times no commits
  };

  explicit CopyPace(Rates rates) : rates_(rates) {}

  void OnCommit(Duration took, MonotonicTime now);
  // Returns the time from the start of this piece to that of the next one.
  Duration OnPiece(uint64_t bytes, bool leads, MonotonicTime now);

 private:
  const Rates rates_;
  double usual_seconds_ = 0;
  double rate_ = 0;
  MonotonicTime copies_until_;  // until then, a copy counts as running
  MonotonicTime rate_until_;    // the rate returns to the highest if no commit follows by then
};

}  // namespace regent::server
