#include "server/transport/messages/capacity.h"

#include <algorithm>
#include <bit>

namespace regent::server {
namespace {

constexpr uint64_t kLogBytes = uint64_t{128} << 20;
constexpr uint64_t kMemoryBytesMin = uint64_t{100} << 20;
constexpr uint32_t kBusyPercent = 50, kCalmPercent = 25;
constexpr uint32_t kDoublingsCounted = 4;  // more than that is plenty

uint32_t HighestPressure(const Capacity& capacity) {
  return std::max({capacity.cpu_pressure, capacity.io_pressure, capacity.memory_pressure});
}

uint32_t MissingDoublings(uint64_t bytes, uint64_t needed_bytes) {
  if (bytes == 0) return 0;
  return kDoublingsCounted - std::min<uint32_t>(kDoublingsCounted, std::bit_width(bytes / needed_bytes));
}

}  // namespace

uint64_t DiskBytesNeeded(uint64_t data_bytes) { return 2 * data_bytes + kLogBytes; }

bool IsBusy(const Capacity& capacity, uint64_t data_bytes, bool was_busy) {
  const auto lacks = [](uint64_t bytes, uint64_t needed_bytes) { return bytes != 0 && bytes < needed_bytes; };
  return HighestPressure(capacity) >= (was_busy ? kCalmPercent : kBusyPercent) ||
         lacks(capacity.memory_bytes, kMemoryBytesMin) ||
         lacks(capacity.disk_bytes, DiskBytesNeeded(data_bytes) / 4 * 3);
}

uint32_t Shortage(const Capacity& capacity, uint64_t data_bytes) {
  return HighestPressure(capacity) / 10 * (2 * kDoublingsCounted + 1) +
         MissingDoublings(capacity.disk_bytes, DiskBytesNeeded(data_bytes)) +
         MissingDoublings(capacity.memory_bytes, kMemoryBytesMin);
}

}  // namespace regent::server
