#include "server/base/runtime/percent_encoding.h"

#include <charconv>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"

namespace regent::server {

std::string PercentEncode(std::string_view text, absl::FunctionRef<bool(char)> is_kept) {
  std::string encoded;
  for (const char byte : text) {
    encoded += is_kept(byte) ? std::string(1, byte) : "%" + absl::AsciiStrToUpper(absl::BytesToHexString({&byte, 1}));
  }
  return encoded;
}

std::string PercentEncode(std::string_view text, std::string_view kept) {
  return PercentEncode(text, [kept](char byte) { return absl::ascii_isalnum(byte) || kept.contains(byte); });
}

PercentDecoded PercentDecode(std::string_view text) {
  PercentDecoded decoded;
  while (!text.empty()) {
    uint8_t byte = 0;
    const bool is_escape =
        text[0] == '%' && text.size() >= 3 && std::from_chars(&text[1], &text[1] + 2, byte, 16).ptr == &text[1] + 2;
    decoded.is_valid = decoded.is_valid && (is_escape || text[0] != '%');
    decoded.text += is_escape ? static_cast<char>(byte) : text[0];
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return decoded;
}

}  // namespace regent::server
