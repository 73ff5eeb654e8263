#include "server/base/config/yaml_document.h"

#include <glog/logging.h>
#include <yaml.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "api/contract/status_macros.h"
#include "server/base/config/number.h"

namespace regent::server {
namespace {

bool IsAmong(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

// Returns the text without its underscores, or "" if it cannot be a number.
std::string NumberCharacters(std::string text) {
  if (text.find_first_of("+-.0123456789") != 0) return "";
  for (size_t i = 1; text[0] == '.' && i < text.size(); ++i) {
    if (text[i] == '_' && !(absl::ascii_isdigit(text[i - 1]) && absl::ascii_isdigit(text[i + 1]))) return "";
  }
  std::erase(text, '_');
  return text;
}

std::optional<std::string> IntegerIn(std::string text) {
  if (text.starts_with("0b-") || text.starts_with("0b+")) text = text.substr(2, 1) + "0b" + text.substr(3);
  if (const SignedNumber number = ReadSigned(text); !number.error) return std::to_string(number.value);
  if (const UnsignedNumber number = ReadUnsigned(text); !number.error) return std::to_string(number.value);
  return std::nullopt;
}

std::optional<double> FloatIn(const std::string& text) {
  if (text.empty() || text.find_first_not_of("+-.0123456789eE") != std::string::npos) return std::nullopt;
  char* end = nullptr;
  const double value = std::strtod(text.c_str(), &end);
  return *end == '\0' && std::isfinite(value) ? std::optional(value) : std::nullopt;
}

// etcd converts the file to JSON, where a whole number has the fewest digits that identify it, followed by zeros.
YamlScalar FromFloat(double value) {
  if (std::trunc(value) != value) return {YamlKind::kNumber, ""};
  std::array<char, 32> text{};
  char* const end = std::to_chars(text.begin(), text.end(), std::fabs(value), std::chars_format::scientific).ptr;
  char* const exponent = std::find(text.data(), end, 'e');
  std::string digits(text.data(), exponent);
  std::erase(digits, '.');
  digits.resize(std::strtoul(exponent + 1, nullptr, 10) + 1, '0');
  return {YamlKind::kNumber, (std::signbit(value) ? "-" : "") + digits};
}

constexpr size_t kYamlDepthMax = 100;
constexpr size_t kYamlEntryBytesMax = size_t{16} << 20;  // aliases and merge keys can multiply the keys of a small text

std::string FromYaml(const yaml_char_t* text) { return text == nullptr ? "" : reinterpret_cast<const char*>(text); }

absl::Status BadYaml(size_t line, const std::string& what) { return absl::InvalidArgumentError(AtLine(line, what)); }

size_t LineAtOffset(std::string_view text, size_t offset) {
  const std::string_view before = text.substr(0, offset);
  return static_cast<size_t>(std::count(before.begin(), before.end(), '\n')) + 1;
}

// libyaml skips a byte order mark at the start of any line. For etcd, it is a part of the key.
absl::Status CheckByteOrderMarks(std::string_view text) {
  const bool is_utf16 = text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff");
  const std::string_view mark = is_utf16 ? text.substr(0, 2) : "\xef\xbb\xbf";
  for (size_t at = text.find(mark, 1); at != std::string_view::npos; at = text.find(mark, at + 1)) {
    if (is_utf16 && at % 2 != 0) continue;
    return BadYaml(LineAtOffset(text, at), "remove the byte order mark; only the start of the file may have one");
  }
  return absl::OkStatus();
}

// The usual causes of libyaml's less obvious errors.
std::string SyntaxAdvice(std::string_view problem) {
  if (problem.starts_with("found character that cannot start")) {
    return "; indent with spaces, not tabs, and quote a value that begins with @, ` or %";
  }
  if (problem.starts_with("mapping values") || problem.starts_with("could not find expected ':'")) {
    return "; here and in the line before, check the indentation, that an ordinary space follows the colon, and that a "
           "comment begins with #";
  }
  return problem.starts_with("found invalid Unicode") ? "; write the character itself, not a surrogate pair" : "";
}

// Each Read function begins at the first event of its node and ends at the last one.
class YamlReader {
 public:
  explicit YamlReader(std::string_view text) : text_(text.empty() ? "\n" : text) {
    CHECK(yaml_parser_initialize(&parser_) == 1);
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(text_.data()), text_.size());
  }
  ~YamlReader() {
    yaml_event_delete(&event_);
    yaml_parser_delete(&parser_);
  }
  YamlReader(const YamlReader&) = delete;

  absl::StatusOr<YamlDocument> ReadDocument();

 private:
  absl::StatusOr<const YamlNode*> ReadNode();
  absl::StatusOr<const YamlNode*> ReadAlias() const;
  absl::Status ReadScalar(YamlNode& node) const;
  absl::Status ReadList(YamlNode& list);
  absl::Status ReadMap(YamlNode& map);
  absl::Status ReadMerge(YamlNode& map);
  absl::Status SetEntry(YamlNode& map, const std::string& key, YamlNode::Entry entry);
  bool IsMergeKey() const;
  bool IsEmptyBeforeComma() const;
  absl::Status Next();
  size_t line() const { return event_.start_mark.line + 1; }

  const std::string_view text_;
  yaml_parser_t parser_{};
  yaml_event_t event_{};
  YamlDocument document_;
  std::map<std::string, const YamlNode*> anchors_;
  std::set<const YamlNode*> open_;  // the nodes around the current event
  size_t entry_bytes_ = 0;
};

absl::StatusOr<YamlDocument> YamlReader::ReadDocument() {
  REGENT_RETURN_IF_ERROR(CheckByteOrderMarks(text_));
  REGENT_RETURN_IF_ERROR(Next());  // the start of the stream
  REGENT_RETURN_IF_ERROR(Next());
  if (event_.type == YAML_STREAM_END_EVENT) {
    document_.nodes.push_back(std::make_unique<YamlNode>());
    return std::move(document_);
  }
  REGENT_RETURN_IF_ERROR(Next());
  REGENT_RETURN_IF_ERROR(ReadNode().status());
  REGENT_RETURN_IF_ERROR(Next());  // the end of the document
  const size_t end = line();
  if (!Next().ok() || event_.type != YAML_STREAM_END_EVENT) {
    document_.warnings.push_back(AtLine(end, "the first YAML document ends here; the rest of the file is ignored"));
  }
  return std::move(document_);
}

absl::StatusOr<const YamlNode*> YamlReader::ReadNode() {
  if (event_.type == YAML_ALIAS_EVENT) return ReadAlias();
  if (open_.size() == kYamlDepthMax) {
    return BadYaml(line(), "lists and maps are nested more than " + std::to_string(kYamlDepthMax) + " levels deep");
  }
  YamlNode& node = *document_.nodes.emplace_back(std::make_unique<YamlNode>());
  node.line = line();
  const bool is_list = event_.type == YAML_SEQUENCE_START_EVENT;
  const bool is_map = event_.type == YAML_MAPPING_START_EVENT;
  if (!is_list && !is_map && event_.type != YAML_SCALAR_EVENT) return BadYaml(line(), "a value is missing");
  const yaml_char_t* const anchor = is_list  ? event_.data.sequence_start.anchor
                                    : is_map ? event_.data.mapping_start.anchor
                                             : event_.data.scalar.anchor;
  if (anchor != nullptr) anchors_[FromYaml(anchor)] = &node;
  open_.insert(&node);
  REGENT_RETURN_IF_ERROR(is_list ? ReadList(node) : is_map ? ReadMap(node) : ReadScalar(node));
  open_.erase(&node);
  return &node;
}

absl::StatusOr<const YamlNode*> YamlReader::ReadAlias() const {
  const std::string name = FromYaml(event_.data.alias.anchor);
  const auto found = anchors_.find(name);
  if (found == anchors_.end())
    return BadYaml(line(), "the alias *" + name + " needs an anchor &" + name + " before it");
  if (open_.contains(found->second)) return BadYaml(line(), "the anchor &" + name + " must not contain its own alias");
  return found->second;
}

absl::Status YamlReader::ReadScalar(YamlNode& node) const {
  node.text.assign(reinterpret_cast<const char*>(event_.data.scalar.value), event_.data.scalar.length);
  std::string tag = FromYaml(event_.data.scalar.tag);
  if (!tag.empty() && IsEmptyBeforeComma()) {
    return BadYaml(line(), "a value is missing between a tag and a comma; quote a value that begins with !");
  }
  if (tag.empty() && event_.data.scalar.style != YAML_PLAIN_SCALAR_STYLE) tag = std::string(kYamlTagPrefix) + "str";
  absl::StatusOr<YamlScalar> scalar = ResolveYamlScalar(tag, node.text);
  if (!scalar.ok()) return BadYaml(line(), std::string(scalar.status().message()));
  node.kind = scalar->kind;
  node.normal = std::move(scalar->normal);
  return absl::OkStatus();
}

absl::Status YamlReader::ReadList(YamlNode& list) {
  list.kind = YamlKind::kList;
  while (true) {
    REGENT_RETURN_IF_ERROR(Next());
    if (event_.type == YAML_SEQUENCE_END_EVENT) return absl::OkStatus();
    REGENT_ASSIGN_OR_RETURN(const YamlNode* item, ReadNode());
    list.items.push_back(item);
  }
}

absl::Status YamlReader::ReadMap(YamlNode& map) {
  map.kind = YamlKind::kMap;
  std::vector<std::pair<const YamlNode*, YamlNode::Entry>> own;  // the entries that no merge key has brought
  while (true) {
    REGENT_RETURN_IF_ERROR(Next());
    if (event_.type == YAML_MAPPING_END_EVENT) break;
    const bool is_merge = IsMergeKey();
    YamlNode::Entry entry{.line = line()};
    REGENT_ASSIGN_OR_RETURN(const YamlNode* key, ReadNode());
    if (key->kind == YamlKind::kNull || key->kind == YamlKind::kList || key->kind == YamlKind::kMap) {
      return BadYaml(entry.line, "a key must be a name, not " + KindName(key->kind));
    }
    REGENT_RETURN_IF_ERROR(Next());
    if (is_merge) {
      REGENT_RETURN_IF_ERROR(ReadMerge(map));
      continue;
    }
    REGENT_ASSIGN_OR_RETURN(entry.value, ReadNode());
    REGENT_RETURN_IF_ERROR(SetEntry(map, key->text, entry));
    own.emplace_back(key, entry);
  }
  for (const auto& [key, entry] : own) {
    const YamlNode::Entry& last = map.entries.at(key->text);
    if (last.value == entry.value) continue;
    document_.warnings.push_back(
        AtLine(entry.line, key->text + " is replaced by the same key in line " + std::to_string(last.line)));
  }
  return absl::OkStatus();
}

absl::Status YamlReader::ReadMerge(YamlNode& map) {
  const size_t start = line();
  const bool is_list = event_.type == YAML_SEQUENCE_START_EVENT;  // an alias of a list does not count
  REGENT_ASSIGN_OR_RETURN(const YamlNode* value, ReadNode());
  std::vector<const YamlNode*> sources = {value};
  if (is_list) sources.assign(value->items.rbegin(), value->items.rend());
  for (const YamlNode* source : sources) {
    if (source->kind != YamlKind::kMap) return BadYaml(start, "<< can only merge maps, not " + KindName(source->kind));
    for (const auto& [key, entry] : source->entries) REGENT_RETURN_IF_ERROR(SetEntry(map, key, entry));
  }
  return absl::OkStatus();
}

absl::Status YamlReader::SetEntry(YamlNode& map, const std::string& key, YamlNode::Entry entry) {
  entry_bytes_ += sizeof(std::string) + key.size() + sizeof(entry);
  if (entry_bytes_ > kYamlEntryBytesMax) return BadYaml(line(), "the file expands to too many keys; use fewer aliases");
  map.entries.insert_or_assign(key, entry);
  return absl::OkStatus();
}

bool YamlReader::IsMergeKey() const {
  if (event_.type != YAML_SCALAR_EVENT) return false;
  const auto& scalar = event_.data.scalar;
  return scalar.length == 2 && FromYaml(scalar.value) == "<<" &&
         (scalar.plain_implicit != 0 || FromYaml(scalar.tag) == std::string(kYamlTagPrefix) + "merge");
}

// For etcd, a comma right after a tag is a part of the tag, so that [!a, b] has one item. For libyaml, it has two.
bool YamlReader::IsEmptyBeforeComma() const {
  const auto& scalar = event_.data.scalar;
  if (scalar.length != 0 || scalar.style != YAML_PLAIN_SCALAR_STYLE || parser_.token_available == 0) return false;
  const yaml_token_t& next = *parser_.tokens.head;
  return next.type == YAML_FLOW_ENTRY_TOKEN && next.start_mark.index == event_.end_mark.index;
}

absl::Status YamlReader::Next() {
  yaml_event_delete(&event_);
  if (yaml_parser_parse(&parser_, &event_) == 1) return absl::OkStatus();
  std::string problem = parser_.problem == nullptr ? "out of memory" : parser_.problem;
  if (parser_.error == YAML_READER_ERROR) {
    return BadYaml(LineAtOffset(text_, parser_.problem_offset), problem + "; save the file as plain text in UTF-8");
  }
  if (parser_.context != nullptr && parser_.context_mark.line != parser_.problem_mark.line) {
    problem +=
        " " + std::string(parser_.context) + " that begins in line " + std::to_string(parser_.context_mark.line + 1);
  }
  return BadYaml(parser_.problem_mark.line + 1, problem + SyntaxAdvice(problem));
}

}  // namespace

std::string KindName(YamlKind kind) {
  constexpr std::array kNames = {"nothing", "a boolean", "a number", "a string", "a list", "a map"};
  return kNames.at(static_cast<size_t>(kind));
}

absl::StatusOr<YamlScalar> ResolveYamlScalar(std::string_view tag, const std::string& text) {
  const std::string type(tag.starts_with(kYamlTagPrefix) ? tag.substr(kYamlTagPrefix.size()) : "");
  if (IsAmong(type, {"binary", "timestamp"})) {
    return absl::InvalidArgumentError("the tag !!" + type + " is not supported; write the value as a string");
  }
  if (!tag.empty() && !IsAmong(type, {"null", "bool", "int", "float"})) return YamlScalar{YamlKind::kText, text};
  const auto may_be = [&type](std::string_view wanted) { return type.empty() || type == wanted; };
  if (may_be("null") && IsAmong(text, {"", "~", "null", "Null", "NULL"})) return YamlScalar();
  if (may_be("bool") && IsAmong(text, {"y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"})) {
    return YamlScalar{YamlKind::kSwitch, "true"};
  }
  if (may_be("bool") && IsAmong(text, {"n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"})) {
    return YamlScalar{YamlKind::kSwitch, "false"};
  }
  if (IsAmong(text,
              {".nan", ".NaN", ".NAN", ".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF", "-.inf", "-.Inf", "-.INF"})) {
    return absl::InvalidArgumentError(text + " is not a finite number; put a string in quotation marks");
  }
  const std::string number = NumberCharacters(text);
  const std::optional<std::string> integer = IntegerIn(number);
  if (may_be("int") && integer) return YamlScalar{YamlKind::kNumber, *integer};
  if (const std::optional<double> real = FloatIn(integer.value_or(number)); may_be("float") && real)
    return FromFloat(*real);
  if (type.empty()) return YamlScalar{YamlKind::kText, text};
  return absl::InvalidArgumentError("\"" + text + "\" does not fit its tag !!" + type + "; remove the tag");
}

absl::StatusOr<YamlDocument> ReadYamlDocument(std::string_view text) { return YamlReader(text).ReadDocument(); }

std::string AtLine(size_t line, const std::string& what) { return "line " + std::to_string(line) + ": " + what; }

}  // namespace regent::server
