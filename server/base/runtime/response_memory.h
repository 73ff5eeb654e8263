// Back-pressure for outgoing data, so that clients that read slowly cannot run the server out of memory. One budget
// covers everything that clients have not read yet, on all connections: responses, parts of range results, and watch
// events. Each holder of such bytes counts them with a Share. The code that produces responses checks the pressure,
// which is the used fraction of the budget, and reacts as follows:
//
//   kNone      below 1/4
//   kSome      from 1/4   A range is read only as fast as it is sent.
//   kHigh      from 1/2   A stream gets its next message only when it has sent the previous one.
//   kScarce    from 3/4   Large reads and range streams wait. Connections that do not read are closed.
//              from 7/8   Watches wait, too. They come last, so that lists cannot starve them.
//   kExceeded  from 1     Large responses that cannot wait, such as those of writes, are dropped.
//              from 3     A spare (a node that only forwards) ends streams whose large message was already on its way.
//
// A response is counted when it is complete, so each producing thread can exceed the budget by one response. Events
// that several watchers share count once for each.
//
// Threads: any. A Share has one owner at a time, and must not outlive the budget.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "server/base/runtime/counted_bytes.h"

namespace regent::server {

class ResponseMemory {
 public:
  enum class Pressure : uint8_t { kNone, kSome, kHigh, kScarce, kExceeded };

  // Counts `bytes` against the budget for as long as it exists.
  struct Share : CountedBytes {
    Share() = default;
    Share(ResponseMemory& memory, size_t bytes) : CountedBytes(memory.used_bytes_, bytes) {}
  };

  explicit ResponseMemory(size_t budget_bytes = SIZE_MAX) : budget_bytes_(budget_bytes) {}

  Pressure pressure() const { return static_cast<Pressure>(std::min<size_t>(used_bytes() / (budget_bytes_ / 4), 4)); }
  bool is_scarce() const { return pressure() >= Pressure::kScarce; }
  bool stops_watches() const { return used_bytes() >= budget_bytes_ / 8 * 7; }
  bool is_overrun() const { return used_bytes() / 3 >= budget_bytes_; }
  size_t used_bytes() const { return used_bytes_.load(std::memory_order_relaxed); }
  size_t response_bytes_max() const { return budget_bytes_ / 2; }  // the most that one response may hold in memory

 private:
  const size_t budget_bytes_;
  std::atomic<size_t> used_bytes_{0};
};

}  // namespace regent::server
