#include "server/base/runtime/json_log.h"

#include <array>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <utility>

#include "server/base/runtime/log_line.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

thread_local size_t streamed_fields = 0;

}  // namespace

Character FirstCharacter(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text[0]);
  if (lead < 0x80) return {lead, 1};
  if (lead < 0xc2 || lead > 0xf4) return {};
  const size_t size = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
  if (size > text.size()) return {};
  uint32_t code = lead & (0x7fU >> size);
  for (size_t i = 1; i < size; ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    if ((byte & 0xc0) != 0x80) return {};
    code = code << 6 | (byte & 0x3fU);
  }
  const bool is_overlong = (size == 3 && code < 0x800) || (size == 4 && code < 0x10000);
  const bool is_unicode = code < 0xd800 || (code > 0xdfff && code <= 0x10ffff);
  return is_overlong || !is_unicode ? Character() : Character{code, size};
}

std::string JsonString(std::string_view text) {
  std::string json = "\"";
  while (!text.empty()) {
    const Character character = FirstCharacter(text);
    const char c = text[0];
    if (character.is_invalid()) {
      json += "\\ufffd";
    } else if (c == '"' || c == '\\') {
      json += '\\';
      json += c;
    } else if (c == '\n') {
      json += "\\n";
    } else if (c == '\t') {
      json += "\\t";
    } else if (IsControlCharacter(character.code)) {
      std::array<char, 16> escaped{};
      std::snprintf(escaped.data(), escaped.size(), "\\u%04x", character.code);
      json += escaped.data();
    } else {
      json += text.substr(0, character.size);
    }
    text.remove_prefix(character.size);
  }
  return json + "\"";
}

std::string UtcText(double unix_seconds) {
  const auto microseconds = static_cast<int64_t>(unix_seconds * 1e6);
  const time_t seconds = microseconds / 1'000'000;
  tm utc{};
  gmtime_r(&seconds, &utc);
  std::array<char, 64> text{};
  const size_t length = std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%S", &utc);
  std::snprintf(text.data() + length, text.size() - length, ".%06dZ", static_cast<int>(microseconds % 1'000'000));
  return text.data();
}

size_t TakeFieldCount() { return std::exchange(streamed_fields, 0); }

std::ostream& operator<<(std::ostream& out, const Field& field) {
  ++streamed_fields;
  return out << kFieldStart << field.key_ << kFieldValue << field.json_;
}

}  // namespace regent::server
