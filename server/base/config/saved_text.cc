#include "server/base/config/saved_text.h"

#include <algorithm>
#include <boost/locale/encoding_utf.hpp>
#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace regent::server {
namespace {

bool IsComment(std::string_view rest) {
  rest = TrimBlanks(rest);
  return rest.empty() || rest[0] == '#' || rest[0] == ';';
}

}  // namespace

// Not by iconv, whose modules the static program cannot load.
std::string AsUtf8(std::string_view bytes) {
  if (bytes.size() < 2) return std::string(bytes);
  const bool is_big_endian = bytes.starts_with("\xfe\xff") || bytes[0] == '\0';
  if (!is_big_endian && !bytes.starts_with("\xff\xfe") && bytes[1] != '\0') return std::string(bytes);
  std::u16string units;
  for (; bytes.size() >= 2; bytes.remove_prefix(2)) {
    const auto first = static_cast<uint8_t>(bytes[0]);
    const auto second = static_cast<uint8_t>(bytes[1]);
    units += static_cast<char16_t>(is_big_endian ? first << 8 | second : second << 8 | first);
  }
  return boost::locale::conv::utf_to_utf<char>(units, boost::locale::conv::skip);
}

std::vector<std::string> SavedLines(std::string_view bytes) {
  const std::string text = absl::StrReplaceAll(AsUtf8(bytes), {{"\r\n", "\n"}, {"\r", "\n"}});
  std::vector<std::string> lines = absl::StrSplit(text, '\n');
  for (std::string& line : lines) line = std::string(TrimBlanks(line));
  return lines;
}

std::string_view TrimBlanks(std::string_view text) {
  for (size_t before = 0; before != text.size();) {
    before = text.size();
    for (const std::string_view blank : {" ", "\t", "\f", "\x1a", "\u00a0", "\u200b", "\ufeff"}) {
      if (text.starts_with(blank)) text.remove_prefix(blank.size());
      if (text.ends_with(blank)) text.remove_suffix(blank.size());
    }
  }
  return text;
}

std::string BareValue(std::string_view text) {
  using Quotes = std::pair<std::string_view, std::string_view>;
  text = TrimBlanks(text);
  for (const auto& [open, close] : {Quotes{"\"", "\""}, Quotes{"'", "'"}, Quotes{"“", "”"}, Quotes{"‘", "’"}}) {
    if (!text.starts_with(open)) continue;
    // The first quote that a comment follows, unless the value is quoted as a whole.
    size_t end = text.ends_with(close) ? text.size() - close.size() : text.find(close, open.size());
    while (end != std::string_view::npos && !IsComment(text.substr(end + close.size())))
      end = text.find(close, end + 1);
    if (end == std::string_view::npos) end = text.rfind(close);
    if (end != 0 && end != std::string_view::npos) return std::string(text.substr(open.size(), end - open.size()));
  }
  return std::string(TrimBlanks(text.substr(0, std::min({text.find(" #"), text.find("\t#"), text.find(" ;")}))));
}

std::string FoldedName(std::string_view name) {
  std::string folded;
  for (const char character : name) {
    if (absl::ascii_isalnum(character)) folded += absl::ascii_tolower(character);
  }
  return folded;
}

std::optional<NamedValue> SplitNamedValue(std::string_view line) {
  const size_t separator = line.find_first_of("=:");
  if (separator == std::string_view::npos) return std::nullopt;
  return NamedValue{FoldedName(line.substr(0, separator)), BareValue(line.substr(separator + 1))};
}

}  // namespace regent::server
