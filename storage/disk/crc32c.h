// CRC-32C (Castagnoli), the checksum of everything that the log writes. It is computed with the CRC instruction
// of x86-64 and arm64. Crc32c("123456789") is 0xE3069283.
#pragma once

#include <cstdint>
#include <string_view>

namespace regent::storage {

// The checksum of some bytes followed by `bytes`; `before` is the checksum of the former.
uint32_t ExtendCrc32c(uint32_t before, std::string_view bytes);

// The same for processors without the instruction. Public for tests.
uint32_t ExtendCrc32cPortably(uint32_t before, std::string_view bytes);

inline uint32_t Crc32c(std::string_view bytes) { return ExtendCrc32c(0, bytes); }

// The checksum of two concatenated pieces, computed from their checksums without reading the bytes again.
uint32_t ConcatCrc32c(uint32_t first, uint32_t second, uint64_t second_bytes);

}  // namespace regent::storage
