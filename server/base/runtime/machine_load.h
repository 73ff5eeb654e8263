// The memory and the load of this machine, within the limits of this process's cgroup (version 1 or 2).
//
// Threads: any. The functions read a few files in /proc and /sys, and treat those that are missing as no limit and no load.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "server/base/runtime/mutex.h"

namespace regent::server {

struct MachineLoad {
  uint64_t memory_bytes = 0;  // that this process has or could get; 0: unknown
  // In percent of the last ten seconds: the higher one of the machine's and the cgroup's pressure stall information. If the
  // kernel has none, the CPU pressure is derived from the load average.
  uint8_t cpu_pressure = 0, io_pressure = 0, memory_pressure = 0;
};

// The kernel counts a task that its cgroup throttles as waiting for the CPU, even while the CPUs are idle. So the machine's CPU
// pressure counts only as far as idle time is scarce, which takes two readings to know.
class MachineLoadMeter {
 public:
  // `root` precedes all paths.
  explicit MachineLoadMeter(std::string root = "") : root_(std::move(root)) {}

  MachineLoad Read();

 private:
  // 100 without idle time, 0 from half on. The first reading covers the time since the machine's start.
  uint8_t ReadCpuScarcity();

  const std::string root_;
  Mutex mutex_;
  uint64_t ticks_ ABSL_GUARDED_BY(mutex_) = 0;  // of all CPUs, when scarcity_ was computed
  uint64_t idle_ticks_ ABSL_GUARDED_BY(mutex_) = 0;
  uint8_t scarcity_ ABSL_GUARDED_BY(mutex_) = 100;
};

// The lowest limit of the cgroup and its ancestors; 0: none.
uint64_t ReadMemoryLimit(const std::string& root = "");

}  // namespace regent::server
