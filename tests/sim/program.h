// The command line of `sim` and `sim_cluster`. `--help` lists the options.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "tests/sim/mode.h"

namespace regent::sim {

struct Program {
  std::string name;
  std::vector<Mode> modes;  // the first is the default
  std::function<void()> on_verbose = [] {};
};

int RunProgram(const Program& program, const std::vector<std::string>& arguments);  // returns the exit code

}  // namespace regent::sim
