// Decides whether a YAML scalar is null, a boolean, a number or a string. YAML dialects disagree on that, and a
// configuration file must mean the same to Regent as to etcd. So these are the rules of Go's yaml.v2, a dialect of YAML
// 1.1: `on` is a boolean, 0o17, 017 and 1_5 are numbers, and 1:30 and 2026-01-02 are strings.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

// The type of a YAML node. kSwitch is a boolean, and kText a string.
enum class YamlKind : uint8_t { kNull, kSwitch, kNumber, kText, kList, kMap };

// The name of the type for error messages, such as "a boolean".
std::string KindName(YamlKind kind);

struct YamlScalar {
  YamlKind kind = YamlKind::kNull;
  // The value in canonical form: "true" or "false", a whole number in decimal, or the string. Empty for other numbers.
  std::string normal;
};

inline constexpr std::string_view kYamlTagPrefix = "tag:yaml.org,2002:";

// Returns the type and the value of the scalar `text`. `tag` is its complete tag, such as kYamlTagPrefix + "str", or
// empty if the scalar has neither a tag nor quotation marks. InvalidArgument: the text does not fit the tag, the tag is
// not supported, or the number is not finite.
absl::StatusOr<YamlScalar> ResolveYamlScalar(std::string_view tag, const std::string& text);

}  // namespace regent::server
