#include "server/startup/start/cluster_file_lines.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "api/contract/status_macros.h"
#include "server/base/config/join_address.h"
#include "server/base/config/saved_text.h"
#include "server/base/config/yaml_document.h"
#include "server/base/net/ip_address.h"
#include "server/transport/peer/join_token.h"
#include "storage/cluster/cluster_settings.h"
#include "storage/disk/formats.h"

namespace regent::server {
namespace {

constexpr size_t kSecretDigits = 40;
constexpr size_t kWrappedColumnsMin = 30;  // no program wraps a line earlier

absl::Status ErrorInLine(size_t line, const std::string& what) {
  return absl::InvalidArgumentError(AtLine(line, what));
}

std::vector<std::string> ListedWords(const std::string& text) {
  return absl::StrSplit(text, absl::ByAnyChar(",; \t"), absl::SkipEmpty());
}

bool IsFieldName(const std::string& name) {
  return name == "name" || name == "nodes" || name == "secret" || name == "fleet" ||
         storage::CheckOperatorSetting({.name = name, .value = ""}).ok();
}

// A colon also occurs in addresses and in prose, so it counts only after a known name. The value is still raw.
std::optional<ClusterFileField> SplitField(const std::string& line) {
  const size_t separator = line.find_first_of("=:");
  if (separator == std::string::npos) return std::nullopt;
  std::string name = absl::AsciiStrToLower(BareValue(line.substr(0, separator)));
  if (line[separator] == ':' && !IsFieldName(name)) return std::nullopt;
  return ClusterFileField{.name = std::move(name), .value = line.substr(separator + 1)};
}

// Such as "voters 5".
bool LacksOnlySeparator(const std::string& line) {
  const std::vector<std::string> words = ListedWords(BareValue(line));
  return words.size() == 2 && IsFieldName(absl::AsciiStrToLower(words[0]));
}

// In a list of nodes, a semicolon is a separator and no comment, and each node may have its own quotes.
std::string BareList(const std::string& text) {
  const std::string list = text.substr(0, std::min(text.find(" #"), text.find("\t#")));
  return std::string(TrimBlanks(
      absl::StrReplaceAll(list, {{"\"", ""}, {"'", ""}, {"“", ""}, {"”", ""}, {"‘", ""}, {"’", ""}, {"\u00a0", " "}})));
}

bool ListsOnlyIpAddresses(const std::string& text) {
  const std::vector<std::string> words = ListedWords(text);
  return !words.empty() && std::ranges::all_of(words, [](const std::string& word) {
    return IsIpAddress(ParsePeerAddress(word).value_or(JoinTarget{.host = word}).host);
  });
}

// Whether the words after " ;" may be a comment as well as host names.
bool MayEndInComment(const std::string& list) {
  const size_t semicolon = list.find(" ;");
  if (semicolon == std::string::npos) return false;
  const std::string rest = list.substr(semicolon);
  if (ListedWords(rest).empty() || ListsOnlyIpAddresses(rest)) return false;
  const std::vector<std::string> parts = absl::StrSplit(list, ';');
  return std::ranges::any_of(parts, [](const std::string& part) { return ListedWords(part).size() > 1; });
}

// Appends `line`, which is no field, if it is the rest of the field's wrapped value.
bool AppendWrappedRest(const std::string& line, ClusterFileField& field) {
  if (line.starts_with('#')) return false;
  if (field.name == "nodes") {
    const std::string rest = BareList(line);
    const bool is_open = field.value.empty() || field.value.ends_with(',') || field.value.ends_with(';');
    const bool continues = ListsOnlyIpAddresses(rest) || rest.starts_with(',') ||
                           (rest.starts_with(';') ? field.value.contains(';') : is_open);
    if (continues) field.value += " " + rest;
    return continues;
  }
  const bool is_incomplete =
      field.value.empty() || (field.name == "secret" && FoldedName(field.value).size() < kSecretDigits);
  if (!is_incomplete || line.starts_with(';')) return false;
  field.value += BareValue(line);
  return true;
}

// Whether the first word of `line` may have been too long for the line before it.
bool MayBeWrapped(const std::string& before, const std::string& line) {
  return !before.empty() && before.size() + 1 + std::min(line.find(' '), line.size()) > kWrappedColumnsMin;
}

std::vector<std::string> UnquotedLines(std::string_view text) {
  std::vector<std::string> lines = SavedLines(text);
  for (std::string& line : lines) {
    while (line.starts_with('>')) line = std::string(TrimBlanks(line.substr(1)));
  }
  return lines;
}

// Returns the index of the header.
absl::StatusOr<size_t> SkipGreeting(const std::vector<std::string>& lines) {
  const std::string format(storage::kClusterFileFormat);
  for (size_t i = 0; i < lines.size(); ++i) {
    if (IsClusterFileText(lines[i])) {
      if (FoldedName(BareValue(lines[i])) == FoldedName(format)) return i;
      if (!absl::ascii_isdigit(FoldedName(BareValue(lines[i])).back())) continue;  // a title
      return ErrorInLine(i + 1,
                         "expected \"" + format + "\": if a later version of Regent wrote this file, use that version");
    }
    const std::optional<ClusterFileField> field = SplitField(lines[i]);
    if (field.has_value() && IsFieldName(field->name) && lines[i].contains('='))
      return ErrorInLine(i + 1, "the line \"" + format + "\" must come before all values");
  }
  return absl::InvalidArgumentError("the line \"" + format + "\" is missing: copy the whole cluster file again");
}

}  // namespace

absl::StatusOr<std::vector<ClusterFileField>> FindClusterFileFields(std::string_view text) {
  const std::vector<std::string> lines = UnquotedLines(text);
  REGENT_ASSIGN_OR_RETURN(const size_t header, SkipGreeting(lines));
  std::vector<ClusterFileField> fields;
  bool is_in_comment = false;  // the previous line has ended in a comment
  for (size_t i = header + 1; i < lines.size(); ++i) {
    const std::string& line = lines[i];
    if (line.empty()) continue;
    const bool is_comment = line.starts_with('#') || line.starts_with(';');
    const bool continues_comment = is_in_comment && MayBeWrapped(lines[i - 1], line);
    is_in_comment = is_comment || line.contains(" #");
    if (std::optional<ClusterFileField> field = is_comment ? std::nullopt : SplitField(line)) {
      field->line = i + 1;
      field->value = field->name == "nodes" ? BareList(field->value) : BareValue(field->value);
      fields.push_back(*std::move(field));
      continue;
    }
    if ((!fields.empty() && AppendWrappedRest(line, fields.back())) || is_comment) continue;
    const bool is_signature = !fields.empty() && fields.back().name == "secret";
    if (LacksOnlySeparator(line) || (!continues_comment && !is_signature))
      return ErrorInLine(i + 1, "expected NAME = VALUE: if a long line was wrapped, join it again");
    is_in_comment = continues_comment;
  }
  for (const ClusterFileField& field : fields) {
    if (field.name == "nodes" && MayEndInComment(field.value)) {
      return ErrorInLine(field.line,
                         "the words after \";\" may be nodes or a comment: separate all nodes by commas, and begin a "
                         "comment with #");
    }
  }
  return fields;
}

}  // namespace regent::server
