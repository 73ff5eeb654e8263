#include "storage/disk/crc32c.h"

#include <array>
#include <cstddef>
#include <cstring>

#include "storage/disk/crc_instruction.h"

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

// table[i][b]: what the value b in byte i of a checksum contributes to its product with a factor.
using ProductTable = std::array<std::array<uint32_t, 256>, 4>;

constexpr ProductTable MakeProductTable(uint32_t factor) {
  ProductTable table{};
  for (uint32_t i = 0; i < 4; ++i) {
    for (uint32_t b = 0; b < 256; ++b) table[i][b] = MultiplyModulo(b << (8 * i), factor);
  }
  return table;
}

constexpr size_t kLaneBytesLog = 7, kLaneBytes = size_t{1} << kLaneBytesLog;
constexpr ProductTable kOneZeroByte = MakeProductTable(kZeroBytesPowers[0]);
constexpr ProductTable kOneZeroLane = MakeProductTable(kZeroBytesPowers[kLaneBytesLog]);

uint32_t AppendZeroLane(uint32_t crc) {
  return kOneZeroLane[0][crc & 0xFF] ^ kOneZeroLane[1][(crc >> 8) & 0xFF] ^ kOneZeroLane[2][(crc >> 16) & 0xFF] ^
         kOneZeroLane[3][crc >> 24];
}

uint64_t WordAt(std::string_view bytes, size_t at) {
  uint64_t word = 0;
  std::memcpy(&word, bytes.data() + at, sizeof word);
  return word;
}

// The instruction takes three cycles, but a new one can begin in each. So three adjacent lanes are computed side by side.
REGENT_USES_CRC_INSTRUCTION uint32_t ExtendWithInstruction(uint32_t crc, std::string_view bytes) {
  for (; bytes.size() >= 3 * kLaneBytes; bytes.remove_prefix(3 * kLaneBytes)) {
    uint32_t second = 0, third = 0;
    for (size_t at = 0; at < kLaneBytes; at += 8) {
      crc = CrcOfWord(crc, WordAt(bytes, at));
      second = CrcOfWord(second, WordAt(bytes, kLaneBytes + at));
      third = CrcOfWord(third, WordAt(bytes, 2 * kLaneBytes + at));
    }
    crc = AppendZeroLane(AppendZeroLane(crc) ^ second) ^ third;
  }
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) crc = CrcOfWord(crc, WordAt(bytes, 0));
  for (const char byte : bytes) crc = CrcOfByte(crc, static_cast<uint8_t>(byte));
  return crc;
}

}  // namespace

uint32_t ConcatCrc32c(uint32_t first, uint32_t second, uint64_t second_bytes) {
  for (size_t k = 0; second_bytes != 0; ++k, second_bytes >>= 1) {
    if ((second_bytes & 1) != 0) first = MultiplyModulo(first, kZeroBytesPowers[k]);
  }
  return first ^ second;
}

uint32_t ExtendCrc32cPortably(uint32_t before, std::string_view bytes) {
  uint32_t crc = ~before;
  for (const char byte : bytes) crc = (crc >> 8) ^ kOneZeroByte[0][(crc ^ static_cast<uint8_t>(byte)) & 0xFF];
  return ~crc;
}

uint32_t ExtendCrc32c(uint32_t before, std::string_view bytes) {
  static const bool has_instruction = HasCrcInstruction();
  return has_instruction ? ~ExtendWithInstruction(~before, bytes) : ExtendCrc32cPortably(before, bytes);
}

}  // namespace regent::storage
