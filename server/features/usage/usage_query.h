// Which keys a scan counts, and how it groups them. The flags of `regent usage` and the parameters of GET /usage have the
// same names. All functions are pure.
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
  enum class By : uint8_t { kResource, kNamespace, kPrefix };
  enum class Sort : uint8_t { kBytes, kKeys, kWrites };
  static constexpr size_t kGroupsMax = 1000;
  static constexpr size_t kKeysMax = 100;

  By by = By::kResource;
  Sort sort = Sort::kBytes;
  std::string prefix;
  std::string in_namespace;                      // empty: any, or none
  size_t groups = 20;                            // how many are listed
  size_t keys = 5;                               // the same for the largest keys, and for the most written ones
  std::string kubernetes_prefix = "/registry/";  // beside the usual ones; the scan finds it
};

using UsageFields = std::vector<std::pair<std::string, std::string>>;

// Reads by, sort, prefix, namespace, groups and keys, and ignores other names. With a prefix, `by` defaults to kPrefix.
absl::StatusOr<UsageQuery> ParseUsageQuery(const UsageFields& fields);

std::string_view GroupingName(UsageQuery::By by);

std::string_view NamespaceOf(const UsageQuery& query, std::string_view key);  // empty: none

// The part of `key` that names its group; empty if it has none. Only names that Kubernetes allows count as resources and
// namespaces. By prefix, a group ends with the next slash, and a key without one is a group of its own.
std::string_view GroupOfKey(const UsageQuery& query, std::string_view key);

}  // namespace regent::server
