// Simulates a single node (run.h). `sim --help` lists the options.
#include "tests/sim/counters.h"
#include "tests/sim/program.h"
#include "tests/sim/run.h"

namespace regent::sim {
namespace {

Outcome SingleOutcome(const Trial& trial) {
  const auto [broken, hash, c] = Run({.seed = trial.seed, .operations = trial.operations, .mutants = trial.mutants});
  const Counters more = {{"power-losses", c.power_losses},
                         {"clean-stops", c.clean_stops},
                         {"broken-disks", c.broken_disks},
                         {"full-disks", c.full_disks},
                         {"writes-refused", c.writes_refused},
                         {"slow-disks", c.slow_disks},
                         {"pauses", c.pauses},
                         {"fast-clocks", c.fast_clocks},
                         {"slow-clocks", c.slow_clocks},
                         {"entries", c.entries},
                         {"virtual-seconds", c.virtual_seconds}};
  const bool is_valid = c.power_losses >= 3 && c.work.compactions >= 1;
  return {broken, hash, ClientCounters(c.work, c.watch, more),
          is_valid ? "" : "too few power losses or compactions to test anything"};
}

}  // namespace
}  // namespace regent::sim

int main(int argc, char** argv) {
  const regent::sim::Mode single{.name = "single", .run = regent::sim::SingleOutcome, .operations = 2000};
  return regent::sim::RunProgram({.name = "sim", .modes = {single}}, {argv + 1, argv + argc});
}
