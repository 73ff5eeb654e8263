// An adaptive rate limit for the snapshots ("copies") that a leader sends. A transfer competes with client writes for
// the disk and the network, so it runs as fast as the hardware allows only until those writes suffer.
//
// While no transfer runs, the class learns the usual 99th percentile of the commit latency. During a transfer, a commit
// is *slow* if it takes more than 1.5 times that percentile plus 0.5 ms. Each slow commit lowers the rate by a fifth,
// and each normal commit raises it a little. The rate thus settles where one commit in a hundred is slow. The rate has
// a lower bound, because the cluster may not be highly available until the transfer is complete.
#pragma once

#include <cstdint>

#include "server/base/runtime/loop.h"

namespace regent::server {

class CopyPace {
 public:
  // The rates of each transfer, in bytes per second.
  struct Rates {
    uint64_t lowest = 32 << 20;
    uint64_t highest = 1 << 30;
    uint64_t unmeasured = 64 << 20;  // for a sender that does not lead, and so cannot time commits
  };

  explicit CopyPace(Rates rates) : rates_(rates) {}

  // Reports that a batch of writes took `took` from its proposal to its commit.
  void OnCommit(Duration took, MonotonicTime now);
  // Call it for each piece (chunk) of a snapshot that is sent. `leads`: the sender is the leader. Returns the time from
  // the start of this piece to the start of the next one.
  Duration OnPiece(uint64_t bytes, bool leads, MonotonicTime now);

 private:
  const Rates rates_;
  double usual_seconds_ = 0;  // the estimated 99th percentile without a transfer
  double rate_ = 0;
  MonotonicTime copies_until_;  // until then, a transfer counts as running
  MonotonicTime rate_until_;    // the rate returns to the highest if no commit follows by then
};

}  // namespace regent::server
