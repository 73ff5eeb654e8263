#include "server/runtime/machine_load.h"

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string_view>
#include <thread>

namespace regent::server {
namespace {

constexpr double kUnlimitedBytes = 0x1p60;  // version 1 writes a huge number for "no limit"

std::string ReadKernelFile(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

// The number after the first `label`; 0 if there is none.
double FigureAfter(const std::string& text, std::string_view label) {
  const size_t at = text.find(label);
  const double figure = at == std::string::npos ? 0 : std::strtod(text.c_str() + at + label.size(), nullptr);
  return figure > 0 && figure < kUnlimitedBytes ? figure : 0;
}

// The path in the line of /proc/self/cgroup that has `label`.
std::string CgroupAfter(const std::string& groups, std::string_view label) {
  const size_t at = groups.find(label);
  if (at == std::string::npos) return "";
  const size_t begin = at + label.size();
  return groups.substr(begin, groups.find('\n', begin) - begin);
}

uint64_t LowerLimit(uint64_t one, uint64_t other) {
  return one == 0 || other == 0 ? one + other : std::min(one, other);
}

// A container may see its own cgroup at the top of the hierarchy, whatever its path is.
uint64_t LimitAlong(const std::string& hierarchy, std::string path, const std::string& file) {
  const auto read = [&](const std::string& group) {
    return static_cast<uint64_t>(FigureAfter(ReadKernelFile(hierarchy + group + "/" + file), ""));
  };
  uint64_t limit = read("");
  for (; path.size() > 1 && path[0] == '/'; path.resize(path.rfind('/'))) limit = LowerLimit(limit, read(path));
  return limit;
}

uint8_t ToPercent(double percent) { return static_cast<uint8_t>(std::clamp(percent, 0.0, 100.0)); }

}  // namespace

uint64_t ReadMemoryLimit(const std::string& root) {
  const std::string groups = "\n" + ReadKernelFile(root + "/proc/self/cgroup");
  const std::string top = root + "/sys/fs/cgroup";
  if (const std::string old = CgroupAfter(groups, ":memory:"); !old.empty())
    return LimitAlong(top + "/memory", old, "memory.limit_in_bytes");
  const std::string path = CgroupAfter(groups, "\n0::");
  return LowerLimit(LimitAlong(top, path, "memory.max"), LimitAlong(top, path, "memory.high"));
}

MachineLoad ReadMachineLoad(const std::string& root) {
  const std::string group =
      root + "/sys/fs/cgroup" + CgroupAfter("\n" + ReadKernelFile(root + "/proc/self/cgroup"), "\n0::");
  bool has_pressure = false;
  const auto pressure = [&](const std::string& resource) {
    const std::string of_machine = ReadKernelFile(root + "/proc/pressure/" + resource);
    const std::string of_group = ReadKernelFile(group + "/" + resource + ".pressure");
    has_pressure = has_pressure || !of_machine.empty() || !of_group.empty();
    return ToPercent(std::max(FigureAfter(of_machine, "some avg10="), FigureAfter(of_group, "some avg10=")));
  };
  MachineLoad load{
      .cpu_pressure = pressure("cpu"), .io_pressure = pressure("io"), .memory_pressure = pressure("memory")};
  if (const double tasks = has_pressure ? 0 : FigureAfter(ReadKernelFile(root + "/proc/loadavg"), ""); tasks > 0) {
    load.cpu_pressure = ToPercent(100 * (1 - std::thread::hardware_concurrency() / tasks));
  }
  const double available_kib = FigureAfter(ReadKernelFile(root + "/proc/meminfo"), "MemAvailable:");
  const double own_kib = available_kib == 0 ? 0 : FigureAfter(ReadKernelFile(root + "/proc/self/status"), "RssAnon:");
  load.memory_bytes = LowerLimit(static_cast<uint64_t>(available_kib + own_kib) << 10, ReadMemoryLimit(root));
  return load;
}

}  // namespace regent::server
