// The memory and the load of this machine, within the limits of this process's cgroup (version 1 or 2).
//
// Threads: any. The functions read a few files in /proc and /sys, and treat those that are missing as no limit and no load.
#pragma once

#include <cstdint>
#include <string>

namespace regent::server {

struct MachineLoad {
  uint64_t memory_bytes = 0;  // that this process has or could get; 0: unknown
  // In percent of the last ten seconds: the higher one of the machine's and the cgroup's pressure stall information. If the
  // kernel has none, the CPU pressure is derived from the load average.
  uint8_t cpu_pressure = 0, io_pressure = 0, memory_pressure = 0;
};

// `root` precedes all paths.
MachineLoad ReadMachineLoad(const std::string& root = "");

// The lowest limit of the cgroup and its ancestors; 0: none.
uint64_t ReadMemoryLimit(const std::string& root = "");

}  // namespace regent::server
