#include "storage/disk/crc32c.h"

#include <isa-l/crc.h>

#include <algorithm>
#include <array>
#include <cstddef>

namespace regent::storage {
namespace {

constexpr uint32_t kPolynomialReflected = 0x82F63B78;

// The product of two polynomials modulo the CRC polynomial; bit 31 is the coefficient of x^0.
constexpr uint32_t MultiplyModulo(uint32_t a, uint32_t b) {
  uint32_t product = 0;
  for (uint32_t bit = uint32_t{1} << 31; bit != 0; bit >>= 1) {
    if ((a & bit) != 0) product ^= b;
    b = (b >> 1) ^ ((b & 1) != 0 ? kPolynomialReflected : 0);
  }
  return product;
}

// powers[k]: the factor that 2^k appended zero bytes apply to a checksum.
constexpr std::array<uint32_t, 64> MakeZeroBytesPowers() {
  std::array<uint32_t, 64> powers{};
  powers[0] = uint32_t{1} << 23;  // x^8
  for (size_t k = 1; k < powers.size(); ++k) powers[k] = MultiplyModulo(powers[k - 1], powers[k - 1]);
  return powers;
}

constexpr std::array<uint32_t, 64> kZeroBytesPowers = MakeZeroBytesPowers();

}  // namespace

uint32_t ConcatCrc32c(uint32_t first, uint32_t second, uint64_t second_bytes) {
  for (size_t k = 0; second_bytes != 0; ++k, second_bytes >>= 1) {
    if ((second_bytes & 1) != 0) first = MultiplyModulo(first, kZeroBytesPowers[k]);
  }
  return first ^ second;
}

uint32_t ExtendCrc32c(uint32_t before, std::string_view bytes) {
  constexpr size_t kPieceBytesMax = 1 << 30;  // the library takes the length as an int
  uint32_t crc = ~before;
  while (!bytes.empty()) {
    const size_t size = std::min(bytes.size(), kPieceBytesMax);
    crc = crc32_iscsi(reinterpret_cast<unsigned char*>(const_cast<char*>(bytes.data())), static_cast<int>(size), crc);
    bytes.remove_prefix(size);
  }
  return ~crc;
}

}  // namespace regent::storage
