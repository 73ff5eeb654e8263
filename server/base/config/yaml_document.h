// Parses YAML into a tree, mainly for --config-file. A configuration file must mean the same to Regent as to etcd, so
// this parser follows etcd's. libyaml parses the syntax; etcd's parser is a translation of libyaml to Go. The text may
// be UTF-8 or UTF-16, and only its first document is read.
//  * An alias stands for the latest anchor of its name.
//  * A repeated key replaces the earlier value completely.
//  * A merge key (<<) sets its keys where it stands, so it replaces earlier keys, too. In a list of merged maps, the
//    first one takes precedence.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

// Decides whether a YAML scalar is null, a boolean, a number or a string. YAML dialects disagree on that, and a
// configuration file must mean the same to Regent as to etcd. So these are the rules of Go's yaml.v2, a dialect of YAML
// 1.1: `on` is a boolean, 0o17, 017 and 1_5 are numbers, and 1:30 and 2026-01-02 are strings.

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

// A scalar, a list or a map. The YamlDocument owns all nodes to which the pointers lead.
struct YamlNode {
  struct Entry {
    size_t line = 0;  // of the key
    const YamlNode* value = nullptr;
  };

  YamlKind kind = YamlKind::kNull;
  size_t line = 1;
  std::string text;                      // of a scalar, as written
  std::string normal;                    // of a scalar, in the canonical form of YamlScalar::normal
  std::vector<const YamlNode*> items;    // of a list
  std::map<std::string, Entry> entries;  // of a map, by key
};

struct YamlDocument {
  std::vector<std::unique_ptr<YamlNode>> nodes;  // the first one is the root
  std::vector<std::string> warnings;             // about parts of the text that have no effect
};

// Errors and warnings begin with the line number, as AtLine formats it.
absl::StatusOr<YamlDocument> ReadYamlDocument(std::string_view text);

// Returns a message such as "line 3: what".
std::string AtLine(size_t line, const std::string& what);

}  // namespace regent::server
