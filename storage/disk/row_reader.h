// Decodes the values that the store has written. After the first malformed byte, malformed() stays true and every read
// returns zero. The running store then ends the process, because the disk is broken.
#pragma once

#include <cstdint>
#include <string_view>

namespace regent::storage {

class RowReader {
 public:
  explicit RowReader(std::string_view bytes) : rest_(bytes) {}

  bool malformed() const { return malformed_; }

  uint8_t Byte() {
    if (rest_.empty()) return Fail();
    const uint8_t value = static_cast<uint8_t>(rest_[0]);
    rest_.remove_prefix(1);
    return value;
  }
  uint64_t Varint() {
    uint64_t value = 0;
    for (int shift = 0; shift < 64; shift += 7) {
      const uint8_t byte = Byte();
      value |= uint64_t{byte & 0x7fu} << shift;
      if (byte < 0x80) return value;
    }
    return Fail();
  }
  int64_t Int64() { return static_cast<int64_t>(Varint()); }
  // What AppendSigned and AppendText have written (row_writer.h).
  int64_t Signed() {
    const uint64_t value = Varint();
    return static_cast<int64_t>(value >> 1 ^ (~(value & 1) + 1));
  }
  std::string_view Text() {
    const uint64_t size = Varint();
    if (malformed_ || size > rest_.size()) return Fail(), std::string_view();
    const std::string_view text = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return text;
  }
  std::string_view rest() const { return rest_; }

 private:
  uint8_t Fail() {
    malformed_ = true;
    rest_ = {};
    return 0;
  }

  std::string_view rest_;
  bool malformed_ = false;
};

}  // namespace regent::storage
