// What a node has to offer, and what follows from it for votes and copies. Pure functions.
#pragma once

#include <cstdint>

namespace regent::server {

struct Capacity {
  uint64_t disk_bytes = 0;    // that the data may take: the free space, and what the node's own copy takes. 0: unknown
  uint64_t memory_bytes = 0;  // that the process may take, within the limits of its cgroup. 0: unknown
  // For how much of the last ten seconds tasks have waited for the resource, in percent.
  uint8_t cpu_pressure = 0, io_pressure = 0, memory_pressure = 0;
  bool operator==(const Capacity&) const = default;
};

// `data_bytes` is the size of the store's files on the member that evaluates.

// The disk space that a node needs to get a copy: compactions and snapshots can double the files, and the log comes on top.
uint64_t DiskBytesNeeded(uint64_t data_bytes);
inline bool HasRoom(const Capacity& capacity, uint64_t data_bytes) {
  return capacity.disk_bytes == 0 || capacity.disk_bytes >= DiskBytesNeeded(data_bytes);
}

// A node is *busy* if a pressure has reached 50% and has not fallen below 25% since, if it has less than 100 MiB of memory,
// or if it has less than three quarters of the disk space that a new copy needs.
bool IsBusy(const Capacity& capacity, uint64_t data_bytes, bool was_busy);

// Orders nodes that are otherwise equal. Less is better. Pressure counts more than disk space and memory.
uint32_t Shortage(const Capacity& capacity, uint64_t data_bytes);

}  // namespace regent::server
