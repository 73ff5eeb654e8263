// The options of `regent usage`, which scans the store to show what fills it. A query selects keys, and says how to
// group them: by Kubernetes resource, by namespace or by key prefix. The command's flags and the parameters of GET
// /usage have the same names. All functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr std::string_view kUsagePath = "/usage";

struct UsageQuery {
  enum class By : uint8_t { kResource, kNamespace, kPrefix };  // how keys are grouped
  enum class Sort : uint8_t { kBytes, kKeys, kWrites };        // the amount by which groups are ranked
  static constexpr size_t kGroupsMax = 1000;                   // the limit of `groups`
  static constexpr size_t kKeysMax = 100;                      // the limit of `keys`

  By by = By::kResource;
  Sort sort = Sort::kBytes;
  std::string prefix;        // only keys with this prefix are counted
  std::string in_namespace;  // only keys of this namespace are counted; empty: no filter
  size_t groups = 20;        // how many groups are listed
  size_t keys = 5;           // how many of the largest keys, and of the most written keys, are listed
  // The prefix under which Kubernetes stores its objects. The scan detects it and sets this field. The usual prefixes
  // are recognized in addition.
  std::string kubernetes_prefix = "/registry/";
};

using UsageFields = std::vector<std::pair<std::string, std::string>>;  // names and values of flags or parameters

// Reads the fields by, sort, prefix, namespace, groups and keys, and ignores other names. If a prefix is given, `by`
// defaults to kPrefix. Errors: InvalidArgument, with a text for the operator.
absl::StatusOr<UsageQuery> ParseUsageQuery(const UsageFields& fields);

std::string_view GroupingName(UsageQuery::By by);  // "resource", "namespace" or "prefix"

std::string_view NamespaceOf(const UsageQuery& query, std::string_view key);  // empty: the key has no namespace

// Returns the part of `key` that names its group; empty if the key has no group. Only names that Kubernetes allows
// count as resources and namespaces. When grouping by prefix, the name ends with the next slash after the query's
// prefix, and a key without such a slash is a group of its own.
std::string_view GroupOfKey(const UsageQuery& query, std::string_view key);

}  // namespace regent::server
