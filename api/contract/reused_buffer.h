// A buffer that is reused saves allocations, but must not keep the size of one burst, such as a catch-up, for good.
#pragma once

#include <cstddef>

#include "api/contract/free_memory.h"

namespace regent {

// Whether to free a buffer after a use that needed `used_bytes` of it. It stays for as long as the burst lasts.
constexpr bool IsOversized(size_t held_bytes, size_t used_bytes) {
  constexpr size_t kAlwaysKeptBytes = 256 << 10;
  return held_bytes > kAlwaysKeptBytes && used_bytes < held_bytes / 16;
}

// Empties a string or a vector, and frees its memory if it is oversized.
template <typename Buffer>
void ClearForReuse(Buffer& buffer) {
  constexpr size_t kElementBytes = sizeof(typename Buffer::value_type);
  if (IsOversized(buffer.capacity() * kElementBytes, buffer.size() * kElementBytes)) FreeMemory(buffer);
  buffer.clear();
}

}  // namespace regent
