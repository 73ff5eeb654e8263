// Reads the first document of a YAML text in UTF-8 or UTF-16 into a tree, as etcd does. libyaml parses the syntax; etcd's
// parser is a translation of it to Go.
//  * An alias stands for the latest anchor of its name.
//  * A repeated key replaces the earlier value completely.
//  * A merge key (<<) sets its keys where it stands, so it replaces earlier keys, too. In a list of merged maps, the first
//    one takes precedence.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/config/yaml_scalar.h"

namespace regent::server {

struct YamlNode {
  struct Entry {
    size_t line = 0;  // of the key
    const YamlNode* value = nullptr;
  };

  YamlKind kind = YamlKind::kNull;
  size_t line = 1;
  std::string text;    // of a scalar, as written
  std::string normal;  // see YamlScalar
  std::vector<const YamlNode*> items;
  std::map<std::string, Entry> entries;
};

struct YamlDocument {
  std::vector<std::unique_ptr<YamlNode>> nodes;  // the first one is the root
  std::vector<std::string> warnings;             // about parts of the text that have no effect
};

// Errors and warnings have the form of AtLine.
absl::StatusOr<YamlDocument> ReadYamlDocument(std::string_view text);

// "line 3: what"
std::string AtLine(size_t line, const std::string& what);

}  // namespace regent::server
