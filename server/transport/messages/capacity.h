// The resources and the load of a node's machine. Each node reports them, so that the leader can prefer well-equipped,
// idle machines when it chooses the voters and the nodes that hold a *copy* (replica) of the data.
//
// All functions are pure. Their parameter `data_bytes` is the size of the store's files on the member that calls them,
// which serves as the size of a copy.
#pragma once

#include <cstdint>

namespace regent::server {

struct Capacity {
  uint64_t disk_bytes = 0;    // available for the data: the free space plus the size of the node's copy. 0: unknown
  uint64_t memory_bytes = 0;  // available to the process, within the limits of its cgroup. 0: unknown
  // Linux's pressure stall information: the percentage of the last ten seconds in which tasks waited for the resource.
  uint8_t cpu_pressure = 0, io_pressure = 0, memory_pressure = 0;
  bool operator==(const Capacity&) const = default;
};

// The disk space that a node needs to get a copy: compactions and snapshots can double the files, and the log needs
// space, too.
uint64_t DiskBytesNeeded(uint64_t data_bytes);
// Whether the node has that much disk space. True if its disk space is unknown.
inline bool HasRoom(const Capacity& capacity, uint64_t data_bytes) {
  return capacity.disk_bytes == 0 || capacity.disk_bytes >= DiskBytesNeeded(data_bytes);
}

// Whether the node is *busy*, that is, short of a resource now. Any one of these conditions suffices:
//   * One of its pressures is at least 50%, or at least 25% if `was_busy`, the previous result for this node.
//   * It has less than 100 MiB of memory.
//   * It has less than three quarters of the disk space that a new copy needs.
bool IsBusy(const Capacity& capacity, uint64_t data_bytes, bool was_busy);

// A score that breaks ties between nodes that are otherwise equal. Less is better. Pressure counts more than a lack of
// disk space or memory.
uint32_t Shortage(const Capacity& capacity, uint64_t data_bytes);

}  // namespace regent::server
