// Gives a YAML scalar the type that it has for etcd. These are the rules of Go's yaml.v2, a dialect of YAML 1.1:
// `on` is a boolean, 0o17, 017 and 1_5 are numbers, and 1:30 and 2026-01-02 are strings.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

enum class YamlKind : uint8_t { kNull, kSwitch, kNumber, kText, kList, kMap };

// For messages: "a boolean".
std::string KindName(YamlKind kind);

struct YamlScalar {
  YamlKind kind = YamlKind::kNull;
  std::string normal;  // "true" or "false", a whole number in decimal, or the string; empty for other numbers
};

inline constexpr std::string_view kYamlTagPrefix = "tag:yaml.org,2002:";

// `tag` is the complete tag, or empty for a scalar without tag and quotation marks.
absl::StatusOr<YamlScalar> ResolveYamlScalar(std::string_view tag, const std::string& text);

}  // namespace regent::server
