// Reads and writes little-endian numbers in a buffer, the encoding of all structures of the log.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>

namespace regent::storage {

static_assert(std::endian::native == std::endian::little, "the log copies numbers between memory and disk unchanged");

inline void PutU32(char* at, uint32_t value) { std::memcpy(at, &value, sizeof(value)); }
inline void PutU64(char* at, uint64_t value) { std::memcpy(at, &value, sizeof(value)); }

inline uint32_t GetU32(const char* at) {
  uint32_t value;
  std::memcpy(&value, at, sizeof(value));
  return value;
}

inline uint64_t GetU64(const char* at) {
  uint64_t value;
  std::memcpy(&value, at, sizeof(value));
  return value;
}

}  // namespace regent::storage
