#include "server/base/runtime/client_memory.h"

#include <algorithm>

namespace regent::server {

// tests/cluster/crowds.py measures them.
size_t ClientMemory::BytesOf(Kind kind) {
  constexpr std::array<size_t, kNames.size()> kBytes = {16 << 10, 2048, 2304, 512, 80};
  return kBytes[static_cast<size_t>(kind)];
}

size_t ClientMemory::ConnectionBytes(bool is_secure) {
  constexpr size_t kTlsBytes = 32 << 10;
  return BytesOf(Kind::kConnections) + (is_secure ? kTlsBytes : 0);
}

bool ClientMemory::Admits(Kind kind) const {
  size_t total = 0;
  for (const std::atomic<size_t>& used : used_)
    total += std::min(used.load(std::memory_order_relaxed), kind_bytes_max());
  return used_bytes(kind) < kind_bytes_max() && total < budget_bytes_ + (kind == Kind::kCalls ? budget_bytes_ / 8 : 0);
}

std::string ClientMemory::RefusalText(Kind kind) {
  return "etcdserver: no memory for more " + std::string(kNames[static_cast<size_t>(kind)]) +
         ": look for a client that leaks some, or give the server more memory (--memory-bytes)";
}

}  // namespace regent::server
