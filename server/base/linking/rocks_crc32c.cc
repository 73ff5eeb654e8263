// Debian builds RocksDB for any processor, so it computes CRC-32C without the processor's instruction. Every value in a blob
// file has such a checksum. The program is linked with --wrap, which directs RocksDB's calls here.
#include <cstddef>
#include <cstdint>

#include "storage/disk/crc32c.h"

// rocksdb::crc32c::Extend
uint32_t ExtendRocksCrc32c(uint32_t before, const char* bytes,
                           size_t size) asm("__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm");

uint32_t ExtendRocksCrc32c(uint32_t before, const char* bytes, size_t size) {
  return regent::storage::ExtendCrc32c(before, {bytes, size});
}
