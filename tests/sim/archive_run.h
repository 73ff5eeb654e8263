// A site with an archive: a random mix of archive_faults.h, in some runs also of site_faults.h, in several rounds. Beside the
// checks of site_archive.h, it checks that no fault of the bucket delays a write, that a clone and its original part, and that the
// archive starts beside a member of the previous release. Half of the runs end with an undo (undo_operator.h).
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/archive_faults.h"
#include "tests/sim/mutants.h"
#include "tests/sim/undo_operator.h"

namespace regent::sim {

struct ArchiveCounters {
  ArchiveFaults::Counts faults{};
  BucketCounters bucket;
  ArchiveCheckCounters checks;
  UndoCounters undo;
  uint64_t site_faults = 0, orders = 0, mixed_starts = 0, parted_clones = 0, full_spools = 0, snapshots = 0;
  uint64_t restore_points = 0, compactions = 0, undisturbed_writes = 0, virtual_seconds = 0;
  uint64_t rounds = 0,
           excused_rounds = 0;  // after a second history, timelines, holes and incidents need no other cause
};

struct ArchiveResult {
  std::string broken;  // the first broken guarantee; empty: none
  uint64_t trace_hash = 0;
  ArchiveCounters counters;
};

ArchiveResult RunArchive(uint64_t seed, const Mutants& mutants);

}  // namespace regent::sim
