#include "server/base/runtime/log_line.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <vector>

#include "server/base/runtime/json_log.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

// ANSI styles
constexpr std::string_view kFaint = "2";
constexpr std::string_view kRed = "31";
constexpr std::string_view kYellow = "33";

std::string_view LevelName(google::LogSeverity severity) {
  constexpr std::array<std::string_view, 4> kNames = {"info", "warn", "error", "fatal"};
  return kNames.at(static_cast<size_t>(severity));
}

// Replaces control characters and invalid bytes by JSON's escape sequences. Some terminals obey U+0080 to U+009F, too.
std::string Visible(std::string_view text) {
  std::string visible;
  while (!text.empty()) {
    const Character character = FirstCharacter(text);
    const bool is_control = IsControlCharacter(character.code);
    if (character.code == '\n') {
      visible += "\\n";
    } else if (character.code == '\t') {
      visible += "\\t";
    } else if (is_control || character.is_invalid()) {
      std::array<char, 16> escaped{};
      std::snprintf(escaped.data(), escaped.size(), "\\u%04x", character.code);
      visible += escaped.data();
    } else {
      visible += text.substr(0, character.size);
    }
    text.remove_prefix(character.size);
  }
  return visible;
}

struct NamedValue {
  std::string_view name;
  std::string json;
};

// glog truncates a long message, perhaps within a value. The remainder of such a value becomes a string.
std::string CompleteValue(std::string_view json) {
  if (json.starts_with('"')) {
    size_t end = 1;
    while (end < json.size() && json[end] != '"') end += json[end] == '\\' ? 2 : 1;
    return end + 1 == json.size() ? std::string(json) : JsonString(json.substr(1));
  }
  const std::string_view digits = json.substr(json.starts_with('-') ? 1 : 0);
  const bool is_number = !digits.empty() && digits.find_first_not_of("0123456789") == std::string_view::npos;
  return is_number || json == "true" || json == "false" ? std::string(json) : JsonString(json);
}

// Splits off the fields of a glog message.
std::vector<NamedValue> TakeFields(std::string_view& message, size_t fields_max) {
  size_t first = message.size();
  for (size_t i = 0; i < fields_max; ++i) {
    const size_t earlier = message.substr(0, first).rfind(kFieldStart);
    if (earlier == std::string_view::npos) break;
    first = earlier;
  }
  std::string_view rest = message.substr(first);
  message.remove_suffix(rest.size());
  std::vector<NamedValue> fields;
  while (!rest.empty()) {
    rest.remove_prefix(1);  // kFieldStart
    const std::string_view field = rest.substr(0, rest.find(kFieldStart));
    rest.remove_prefix(field.size());
    const size_t value = field.find(kFieldValue);
    if (value != std::string_view::npos)
      fields.push_back({field.substr(0, value), CompleteValue(field.substr(value + 1))});
  }
  return fields;
}

std::string JsonLine(const LogLine& line, std::string_view text, const std::vector<NamedValue>& fields) {
  std::string json = "{\"level\":\"" + std::string(LevelName(line.severity)) + "\",\"ts\":\"" +
                     UtcText(line.unix_seconds) + "\",\"caller\":" + JsonString(line.caller) +
                     ",\"msg\":" + JsonString(text);
  for (const NamedValue& field : fields) json += "," + JsonString(field.name) + ":" + field.json;
  return Visible(json) + "}\n";
}

std::string ConsoleLine(const LogLine& line, std::string_view text, const std::vector<NamedValue>& fields) {
  std::string console = UtcText(line.unix_seconds) + "\t" + std::string(LevelName(line.severity)) + "\t" + line.caller +
                        "\t" + Visible(text);
  std::string_view before = "\t{";
  for (const NamedValue& field : fields) {
    console += std::string(before) + JsonString(field.name) + ": " + Visible(field.json);
    before = ", ";
  }
  return console + (fields.empty() ? "\n" : "}\n");
}

std::string LocalClock(double unix_seconds) {
  const auto milliseconds = static_cast<int64_t>(unix_seconds * 1e3);
  const time_t seconds = milliseconds / 1000;
  tm local{};
  localtime_r(&seconds, &local);
  std::array<char, 32> text{};
  const size_t length = std::strftime(text.data(), text.size(), "%H:%M:%S", &local);
  std::snprintf(text.data() + length, text.size() - length, ".%03d", static_cast<int>(milliseconds % 1000));
  return text.data();
}

// Omits the quotes of a string that is a single word.
std::string ShortValue(std::string_view json) {
  std::string value = Visible(json);
  const bool has_quotes = value.size() > 2 && value.front() == '"';
  if (!has_quotes || value.find_first_of(" =\\") != std::string::npos) return value;
  return value.substr(1, value.size() - 2);
}

std::string TerminalLine(const LogLine& line, std::string_view text, const std::vector<NamedValue>& fields,
                         LogFormat format) {
  const auto styled = [format](std::string_view style, const std::string& words) {
    if (format != LogFormat::kColoredTerminal || style.empty()) return words;
    return "\x1b[" + std::string(style) + "m" + words + "\x1b[0m";
  };
  std::string level(LevelName(line.severity));
  level.resize(5, ' ');
  const std::string_view color = line.severity == google::GLOG_INFO      ? ""
                                 : line.severity == google::GLOG_WARNING ? kYellow
                                                                         : kRed;
  std::string shown = styled(kFaint, LocalClock(line.unix_seconds)) + " " + styled(color, level) + " " + Visible(text);
  std::string_view before = "  ";
  for (const NamedValue& field : fields) {
    shown += std::string(before) + styled(kFaint, Visible(field.name) + "=") + ShortValue(field.json);
    before = " ";
  }
  return shown + "\n";
}

}  // namespace

std::string FormatLogLine(const LogLine& line, LogFormat format) {
  std::string_view text = line.message;
  const std::vector<NamedValue> fields = TakeFields(text, line.fields_max);
  if (format == LogFormat::kJson) return JsonLine(line, text, fields);
  if (format == LogFormat::kConsole) return ConsoleLine(line, text, fields);
  return TerminalLine(line, text, fields, format);
}

}  // namespace regent::server
