// The modes of sim_cluster. The header of each describes its faults and checks:
//   --clusters     clusters of 1, 3, 5 and 7 members with random faults; the default (cluster_run.h)
//   --disasters    restores and forced clusters (disaster_run.h)
//   --repairs      faults that a cluster heals by itself (repair_run.h)
//   --untidy       late mounts, lost segments, and an operator who follows advice (untidy_run.h)
//   --founding     machines that boot from one cluster file, and are reinstalled (founding_run.h)
//   --spares       more machines than copies (spare_run.h)
//   --forwarding   clients on every node, while one machine after the other fails (forwarding_run.h)
//   --half-broken  slow and hung loops, and links that lose large messages (half_broken_run.h)
//   --site         a random mix of all faults and of an operator's commands (site_run.h)
//   --pair         two machines with a witness, one fault after the other (pair_run.h)
//   --pair-site    --site for such a cluster, with faults of the bucket
//   --archive      a site with an archive, and faults of its bucket and clocks (archive_run.h)
//   --move         a live move from etcd, with faults at each step (move_run.h)
//   --kine         the same from kine
#pragma once

#include <vector>

#include "tests/sim/mode.h"

namespace regent::sim {

std::vector<Mode> ClusterModes();

}  // namespace regent::sim
