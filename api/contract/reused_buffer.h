// Limits the memory of buffers that are reused. Reuse saves allocations, but one burst, such as a follower's catch-up,
// would otherwise leave the buffer at its peak capacity for ever.
#pragma once

#include <cstddef>

#include "api/contract/free_memory.h"

namespace regent {

// Whether to free a buffer with a capacity of `held_bytes` after a use that needed only `used_bytes`. During a burst,
// each use needs much of the buffer, so the buffer is kept.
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
