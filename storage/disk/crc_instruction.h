// Wraps the hardware instructions for CRC-32C on x86-64 and arm64, for crc32c.cc. Some processors lack these
// instructions, so the program as a whole is not compiled for them. Only functions that are declared with
// REGENT_USES_CRC_INSTRUCTION may use them, and such functions may run only if HasCrcInstruction() is true.
//
// CrcOfByte and CrcOfWord extend the running checksum `crc` by one byte and by eight bytes.
#pragma once

#include <cstdint>

#if defined(__x86_64__)
#include <nmmintrin.h>
#define REGENT_USES_CRC_INSTRUCTION __attribute__((target("sse4.2")))
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <sys/auxv.h>
#define REGENT_USES_CRC_INSTRUCTION __attribute__((target("+crc")))
#else
#error "Regent runs on x86-64 and arm64"
#endif

namespace regent::storage {

#if defined(__x86_64__)
inline bool HasCrcInstruction() { return __builtin_cpu_supports("sse4.2"); }
REGENT_USES_CRC_INSTRUCTION inline uint32_t CrcOfByte(uint32_t crc, uint8_t byte) { return _mm_crc32_u8(crc, byte); }
REGENT_USES_CRC_INSTRUCTION inline uint32_t CrcOfWord(uint32_t crc, uint64_t word) {
  return static_cast<uint32_t>(_mm_crc32_u64(crc, word));
}
#else
inline bool HasCrcInstruction() { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
REGENT_USES_CRC_INSTRUCTION inline uint32_t CrcOfByte(uint32_t crc, uint8_t byte) { return __crc32cb(crc, byte); }
REGENT_USES_CRC_INSTRUCTION inline uint32_t CrcOfWord(uint32_t crc, uint64_t word) { return __crc32cd(crc, word); }
#endif

}  // namespace regent::storage
