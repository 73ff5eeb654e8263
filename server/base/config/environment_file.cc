#include "server/base/config/environment_file.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "api/contract/status_macros.h"
#include "server/base/runtime/json_log.h"

namespace regent::server {
namespace {

constexpr std::string_view kLineEnds = "\r\n";
constexpr std::string_view kLineBlanks = " \t";
constexpr std::string_view kEscapedInQuotes = "\"\\`$";

bool IsVariableName(std::string_view name) {
  return !name.empty() && !absl::ascii_isdigit(name[0]) &&
         std::all_of(name.begin(), name.end(), [](char c) { return absl::ascii_isalnum(c) || c == '_'; });
}

// systemd also refuses the noncharacters of Unicode.
bool IsUtf8ForSystemd(std::string_view text) {
  while (!text.empty()) {
    const Character character = FirstCharacter(text);
    const uint32_t code = character.code;
    if (character.is_invalid() || (code >= 0xfdd0 && code <= 0xfdef) || (code & 0xfffeU) == 0xfffe) return false;
    text.remove_prefix(character.size);
  }
  return true;
}

class EnvironmentReader {
 public:
  explicit EnvironmentReader(std::string_view text) : text_(text) {}

  absl::StatusOr<EnvironmentFile> Read();

 private:
  absl::Status SkipComment();
  absl::Status ReadAssignment(size_t begin);
  absl::Status ReadQuoted(std::string& value);
  void ReadUnquoted(std::string& value);

  bool Sees(std::string_view characters) const { return at_ < text_.size() && characters.contains(text_[at_]); }
  bool SeesLineEnd() const { return at_ == text_.size() || Sees(kLineEnds); }
  char Take() {
    const char c = text_[at_++];
    if (c == '\n' || (c == '\r' && !Sees("\n"))) ++line_;
    return c;
  }
  void SkipBlanks() {
    while (Sees(kLineBlanks)) Take();
  }
  void SkipLineEnd() {
    if (Sees("\r")) Take();
    if (Sees("\n")) Take();
  }
  std::string Place() const { return "line " + std::to_string(line_) + ": "; }

  const std::string_view text_;
  size_t at_ = 0;
  size_t line_ = 1;
  EnvironmentFile file_;
};

absl::StatusOr<EnvironmentFile> EnvironmentReader::Read() {
  if (const size_t zero = text_.find('\0'); zero != std::string_view::npos) {
    while (at_ < zero) Take();
    return absl::InvalidArgumentError(Place() +
                                      "systemd ignores a file with a NUL byte; save it as plain text in UTF-8");
  }
  while (at_ < text_.size()) {
    const size_t begin = at_;
    SkipBlanks();
    if (SeesLineEnd()) {
      SkipLineEnd();
    } else {
      REGENT_RETURN_IF_ERROR(Sees("#;") ? SkipComment() : ReadAssignment(begin));
    }
  }
  file_.text = text_;
  return std::move(file_);
}

absl::Status EnvironmentReader::SkipComment() {
  bool is_escaped = false;
  while (!SeesLineEnd()) is_escaped = Take() == '\\' && !is_escaped;
  if (!is_escaped || at_ == text_.size()) return absl::OkStatus();
  const std::string place = Place();
  Take();
  SkipBlanks();
  if (SeesLineEnd() || Sees("#;")) return absl::OkStatus();
  return absl::InvalidArgumentError(place +
                                    "the comment ends with a backslash, which hides the next line only from systemd "
                                    "before version 254; remove the backslash");
}

absl::Status EnvironmentReader::ReadAssignment(size_t begin) {
  const std::string place = Place();
  std::string name(1, Take());  // even if it is "="
  while (!SeesLineEnd() && !Sees("=")) name += Take();
  name.erase(name.find_last_not_of(kLineBlanks) + 1);
  if (SeesLineEnd()) {
    file_.warnings.push_back(place + "systemd ignores this line; write NAME=value");
    return absl::OkStatus();
  }
  Take();
  std::string value;
  for (SkipBlanks(); Sees("'\""); SkipBlanks()) REGENT_RETURN_IF_ERROR(ReadQuoted(value));
  const size_t unquoted = at_ - 1;  // with the character before it
  ReadUnquoted(value);
  const std::string_view written = text_.substr(unquoted, at_ - unquoted);
  if (written.contains(" #") || written.contains("\t#")) {
    file_.warnings.push_back(place + "for systemd, # is a part of the value; give a comment a line of its own");
  }
  SkipLineEnd();
  if (!IsUtf8ForSystemd(name) || !IsUtf8ForSystemd(value)) {
    return absl::InvalidArgumentError(place + "this is not UTF-8, so systemd ignores the whole file; save it in UTF-8");
  }
  if (IsVariableName(name)) {
    file_.assignments.push_back({.name = name, .begin = begin, .end = at_});
    file_.variables[name] = std::move(value);
  } else if (name.starts_with("\xef\xbb\xbf")) {
    file_.warnings.push_back(place + "systemd ignores this line; save the file without a byte order mark");
  } else {
    file_.warnings.push_back(
        place +
        R"(systemd ignores this line; only a name of letters, digits and "_" may precede "=", without "export")");
  }
  return absl::OkStatus();
}

absl::Status EnvironmentReader::ReadQuoted(std::string& value) {
  const std::string place = Place();
  const char quote = Take();
  while (at_ < text_.size()) {
    const char c = Take();
    if (c == quote) return absl::OkStatus();
    const bool escapes = c == '\\' && quote == '"';
    if (escapes && Sees("\n")) {
      Take();
    } else {
      value += escapes && Sees(kEscapedInQuotes) ? Take() : c;
    }
  }
  return absl::InvalidArgumentError(place + "the value includes the rest of the file; add the closing " + quote);
}

void EnvironmentReader::ReadUnquoted(std::string& value) {
  size_t kept = value.size();  // without the blanks at the end
  while (!SeesLineEnd()) {
    const bool is_blank = Sees(kLineBlanks);
    if (const char c = Take(); c != '\\') {
      value += c;
    } else if (Sees(kLineEnds)) {
      Take();
    } else if (at_ < text_.size()) {
      value += Take();
    }
    if (!is_blank) kept = value.size();
  }
  value.resize(kept);
}

std::string QuoteForSystemd(const std::string& value) {
  if (value.find_first_of(" \t\r\n'\"\\`$") == std::string::npos) return value;
  std::string quoted = "\"";
  for (const char c : value) {
    if (kEscapedInQuotes.contains(c)) quoted += '\\';
    quoted += c;
  }
  return quoted + "\"";
}

}  // namespace

absl::StatusOr<EnvironmentFile> ParseEnvironmentFile(std::string_view text) { return EnvironmentReader(text).Read(); }

std::string ChangeSettings(const EnvironmentFile& file, const SettingChanges& changes) {
  std::string changed;
  size_t copied = 0;
  for (const EnvironmentFile::Assignment& assignment : file.assignments) {
    const auto replaces = [&assignment](const auto& change) { return change.first == assignment.name; };
    if (std::none_of(changes.begin(), changes.end(), replaces)) continue;
    changed.append(file.text, copied, assignment.begin - copied);
    copied = assignment.end;
  }
  changed.append(file.text, copied);
  // A backslash at the end would join the last line with the first new one.
  while (!changed.empty() && (!changed.ends_with("\n") || changed.ends_with("\\\n"))) changed += '\n';
  for (const auto& [variable, value] : changes) {
    if (!value.empty()) changed.append(variable).append("=").append(QuoteForSystemd(value)).append("\n");
  }
  return changed;
}

}  // namespace regent::server
