#include "server/base/config/yaml_scalar.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <optional>

#include "absl/strings/ascii.h"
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

}  // namespace regent::server
