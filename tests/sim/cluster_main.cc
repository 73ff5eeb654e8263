// Simulates clusters in the modes of cluster_modes.h. `sim_cluster --help` lists the options.
#include "tests/sim/cluster_modes.h"
#include "tests/sim/narrator.h"
#include "tests/sim/program.h"

int main(int argc, char** argv) {
  return regent::sim::RunProgram(
      {.name = "sim_cluster", .modes = regent::sim::ClusterModes(), .on_verbose = regent::sim::Narrator::Enable},
      {argv + 1, argv + argc});
}
