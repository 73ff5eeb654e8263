// Admission control for the objects that clients can pile up: connections, calls, streams, watchers and leases. Without
// a limit, a client that leaks them would run the server out of memory. One budget covers all listeners of the process.
// Requests and responses have budgets of their own (request_memory.h, response_memory.h).
//
// The owner of such objects calls Admits before it accepts another one, and holds a Share for the memory that they use.
//
// One kind may use three quarters of the budget, so that leaked connections leave memory for watches, and the reverse.
// Calls are short, so they may exceed the budget by an eighth. Leases arrive through Raft's log, so there can be more
// of them than this node would admit; even then, they count as at most three quarters of the budget.
//
// Threads: any. A Share has one owner at a time, and must not outlive the budget.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/base/runtime/counted_bytes.h"

namespace regent::server {

class ClientMemory {
 public:
  enum class Kind : uint8_t { kConnections, kCalls, kStreams, kWatchers, kLeases };
  static constexpr std::array<std::string_view, 5> kNames = {"connections", "calls", "streams", "watchers", "leases"};

  // The memory that one object of this kind needs, including the kernel's part, but without its headers and keys.
  static size_t BytesOf(Kind kind);
  // The memory that one connection needs. `is_secure`: it uses TLS.
  static size_t ConnectionBytes(bool is_secure);

  // Counts `bytes` against the budget for as long as it exists.
  struct Share : CountedBytes {
    Share() = default;
    Share(ClientMemory& memory, Kind kind, size_t bytes)
        : CountedBytes(memory.used_[static_cast<size_t>(kind)], bytes) {}
  };

  explicit ClientMemory(size_t budget_bytes = SIZE_MAX / 16) : budget_bytes_(budget_bytes) {}

  // Whether the budget allows another object of this kind. Reserves nothing.
  bool Admits(Kind kind) const;
  static std::string RefusalText(Kind kind);  // the error message when Admits is false, for clients and the log

  size_t budget_bytes() const { return budget_bytes_; }
  size_t kind_bytes_max() const { return budget_bytes_ / 4 * 3; }
  size_t used_bytes(Kind kind) const { return used_[static_cast<size_t>(kind)].load(std::memory_order_relaxed); }

 private:
  const size_t budget_bytes_;
  std::array<std::atomic<size_t>, kNames.size()> used_{};
};

}  // namespace regent::server
