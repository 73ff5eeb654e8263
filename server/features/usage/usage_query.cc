#include "server/features/usage/usage_query.h"

#include <algorithm>
#include <array>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/base/kubernetes/kubernetes_keys.h"
#include "server/base/kubernetes/kubernetes_prefix.h"
#include "server/base/runtime/printable.h"

namespace regent::server {
namespace {

using Choices = std::array<const char*, 3>;
constexpr Choices kGroupings = {"resource", "namespace", "prefix"};
constexpr Choices kOrders = {"bytes", "keys", "writes"};

absl::Status RefuseField(const UsageFields::value_type& field, const std::string& expected) {
  return absl::InvalidArgumentError("--" + field.first + " must be " + expected + ", not " + QuoteKey(field.second));
}

template <typename Enum>
absl::Status SetChoice(const UsageFields::value_type& field, const Choices& names, Enum& choice) {
  const auto* const found = std::find(names.begin(), names.end(), field.second);
  if (found == names.end()) return RefuseField(field, absl::StrCat(names[0], ", ", names[1], " or ", names[2]));
  choice = static_cast<Enum>(found - names.begin());
  return absl::OkStatus();
}

absl::Status SetCount(const UsageFields::value_type& field, size_t least, size_t most, size_t& count) {
  if (absl::SimpleAtoi(field.second, &count) && count >= least && count <= most) return absl::OkStatus();
  return RefuseField(field, absl::StrCat("a number from ", least, " to ", most));
}

absl::Status SetField(const UsageFields::value_type& field, UsageQuery& query) {
  const auto& [name, value] = field;
  if (name == "by") return SetChoice(field, kGroupings, query.by);
  if (name == "sort") return SetChoice(field, kOrders, query.sort);
  if (name == "groups") return SetCount(field, 1, UsageQuery::kGroupsMax, query.groups);
  if (name == "keys") return SetCount(field, 0, UsageQuery::kKeysMax, query.keys);
  if (name == "prefix") query.prefix = value;
  if (name == "namespace") {
    if (!IsNamespaceName(value)) return RefuseField(field, "the name of a Kubernetes namespace");
    query.in_namespace = value;
  }
  return absl::OkStatus();
}

std::string_view KubernetesPrefixOf(const UsageQuery& query, std::string_view key) {
  const std::string_view found = query.kubernetes_prefix;
  const std::string_view usual = UsualKubernetesPrefix(key);
  return key.starts_with(found) || usual.empty() ? found : usual;
}

}  // namespace

absl::StatusOr<UsageQuery> ParseUsageQuery(const UsageFields& fields) {
  UsageQuery query;
  if (std::ranges::any_of(fields, [](const auto& field) { return field.first == "prefix"; }))
    query.by = UsageQuery::By::kPrefix;
  for (const auto& field : fields) REGENT_RETURN_IF_ERROR(SetField(field, query));
  return query;
}

std::string_view GroupingName(UsageQuery::By by) { return kGroupings[static_cast<size_t>(by)]; }

std::string_view NamespaceOf(const UsageQuery& query, std::string_view key) {
  return NamespaceOfKey(key, KubernetesPrefixOf(query, key));
}

std::string_view GroupOfKey(const UsageQuery& query, std::string_view key) {
  if (query.by == UsageQuery::By::kPrefix) {
    // A slash directly after the prefix ends no group: "/registry" is divided like "/registry/".
    const size_t slash = key.find('/', query.prefix.size() + 1);
    return slash == std::string_view::npos ? key : key.substr(0, slash + 1);
  }
  const bool by_resource = query.by == UsageQuery::By::kResource;
  const std::string_view name =
      by_resource ? ResourceOfKey(key, KubernetesPrefixOf(query, key)) : NamespaceOf(query, key);
  return (by_resource ? IsResourceName(name) : IsNamespaceName(name)) ? name : std::string_view();
}

}  // namespace regent::server
