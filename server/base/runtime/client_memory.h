// The budget for the things that clients can pile up, on all listeners of the process. Their requests and responses have budgets of
// their own. Each holder of such things has a Share, and asks Admits before it takes another.
//
// One kind may use three quarters of the budget, so that a leak of connections leaves room for watches, and the reverse. Calls are
// short, and may exceed the budget by an eighth. Leases come through the log, so there can be more than this node would admit. They
// then still count with three quarters.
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

  // What one needs, with the kernel's part, but without headers and keys.
  static size_t BytesOf(Kind kind);
  static size_t ConnectionBytes(bool is_secure);

  struct Share : CountedBytes {
    Share() = default;
    Share(ClientMemory& memory, Kind kind, size_t bytes)
        : CountedBytes(memory.used_[static_cast<size_t>(kind)], bytes) {}
  };

  explicit ClientMemory(size_t budget_bytes = SIZE_MAX / 16) : budget_bytes_(budget_bytes) {}

  bool Admits(Kind kind) const;
  static std::string RefusalText(Kind kind);  // for clients and the log

  size_t budget_bytes() const { return budget_bytes_; }
  size_t kind_bytes_max() const { return budget_bytes_ / 4 * 3; }
  size_t used_bytes(Kind kind) const { return used_[static_cast<size_t>(kind)].load(std::memory_order_relaxed); }

 private:
  const size_t budget_bytes_;
  std::array<std::atomic<size_t>, kNames.size()> used_{};
};

}  // namespace regent::server
