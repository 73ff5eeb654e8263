#include "storage/disk/hex.h"

#include <charconv>
#include <system_error>

namespace regent::storage {

std::string ToHex(uint64_t number, size_t digits) {
  std::string text(digits, '0');
  for (size_t place = digits; place-- > 0; number >>= 4) text[place] = "0123456789abcdef"[number & 15];
  return text;
}

std::optional<uint64_t> FromHex(std::string_view text, size_t digits) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, 16);
  if (error != std::errc() || end != text.data() + text.size() || ToHex(number, digits) != text) return std::nullopt;
  return number;
}

std::optional<std::string> BytesFromHex(std::string_view text) {
  std::string bytes;
  for (size_t at = 0; at < text.size(); at += 2) {
    const std::optional<uint64_t> byte = FromHex(text.substr(at, 2), 2);
    if (!byte.has_value()) return std::nullopt;
    bytes.push_back(static_cast<char>(*byte));
  }
  return bytes;
}

}  // namespace regent::storage
