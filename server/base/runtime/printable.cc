#include "server/base/runtime/printable.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

enum class Layout : uint8_t { kReplace, kKeep };  // newlines and tabs

bool NeedsNoQuotes(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
         std::string_view("/._-:@").find(c) != std::string_view::npos;
}

std::string ReplaceControls(std::string_view text, Layout layout) {
  std::string printable;
  while (!text.empty()) {
    const Character character = FirstCharacter(text);
    const bool is_kept = layout == Layout::kKeep && (character.code == '\n' || character.code == '\t');
    const bool is_replaced = character.is_invalid() || (IsControlCharacter(character.code) && !is_kept);
    printable += is_replaced ? "?" : text.substr(0, character.size);
    text.remove_prefix(character.size);
  }
  return printable;
}

}  // namespace

bool IsControlCharacter(uint32_t code) {
  return code < 0x20 || (code >= 0x7f && code < 0xa0) || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

std::string Printable(std::string_view text) { return ReplaceControls(text, Layout::kReplace); }

std::streamsize PrintableStream::xsputn(const char* text, std::streamsize size) {
  const std::string printable = ReplaceControls({text, static_cast<size_t>(size)}, Layout::kKeep);
  const auto printable_size = static_cast<std::streamsize>(printable.size());
  return target_->sputn(printable.data(), printable_size) == printable_size ? size : 0;
}

PrintableStream::int_type PrintableStream::overflow(int_type character) {
  if (character == traits_type::eof()) return traits_type::not_eof(character);
  const char byte = traits_type::to_char_type(character);
  return xsputn(&byte, 1) == 1 ? character : traits_type::eof();
}

std::string QuoteForShell(std::string_view bytes) {
  std::string text(bytes);
  if (!text.empty() && std::ranges::all_of(text, NeedsNoQuotes)) return text;
  if (Printable(text) == text && !text.contains('\'')) return "'" + text + "'";
  return "$'" + absl::CHexEscape(text) + "'";
}

std::string QuoteKey(std::string_view key) {
  constexpr size_t kShownKeyBytesMax = 512;
  return QuoteForShell(key.substr(0, kShownKeyBytesMax)) + (key.size() > kShownKeyBytesMax ? " (shortened)" : "");
}

std::string KeyCountText(uint64_t count) { return std::to_string(count) + (count == 1 ? " key" : " keys"); }

std::string SecondCountText(int64_t count) { return std::to_string(count) + (count == 1 ? " second" : " seconds"); }

}  // namespace regent::server
