#include "server/base/kubernetes/kubernetes_keys.h"

namespace regent::server {
namespace {

constexpr size_t kNamespaceBytesMax = 63;
constexpr size_t kGroupBytesMax = 253;

}  // namespace

bool IsResourceName(std::string_view name) {
  const size_t slash = name.find('/');
  if (slash == std::string_view::npos) return IsNamespaceName(name);  // both are DNS labels
  const std::string_view group = name.substr(0, slash);
  const std::string_view plural = name.substr(slash + 1);
  if (group == "services") return plural == "specs" || plural == "endpoints";
  return group.size() <= kGroupBytesMax && IsNamespaceName(plural) &&
         group.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") == std::string_view::npos;
}

bool IsNamespaceName(std::string_view name) {
  return !name.empty() && name.size() <= kNamespaceBytesMax && name.front() != '-' && name.back() != '-' &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

std::string KeyOfObject(std::string_view resource, std::string_view space, std::string_view name) {
  std::string key(kRegistryPrefix);
  return key.append(resource).append("/").append(space).append(space.empty() ? "" : "/").append(name);
}

std::string NamespaceKey(std::string_view name) { return "/registry/namespaces/" + std::string(name); }

std::string DefaultAccountKey(std::string_view name) {
  return "/registry/serviceaccounts/" + std::string(name) + "/default";
}

std::string_view ResourceOfKey(std::string_view key, std::string_view prefix) {
  if (!key.starts_with(prefix)) return {};
  key.remove_prefix(prefix.size());
  size_t end = key.find('/');
  if (end == std::string_view::npos) return {};
  const std::string_view first = key.substr(0, end);
  if (first == "services" || first.contains('.')) end = key.find('/', end + 1);
  return end == std::string_view::npos ? std::string_view() : key.substr(0, end);
}

std::string_view NamespaceOfKey(std::string_view key, std::string_view prefix) {
  const std::string_view resource = ResourceOfKey(key, prefix);
  if (resource.empty()) return {};
  key.remove_prefix(prefix.size() + resource.size() + 1);
  if (resource == "namespaces") return key;
  const size_t end = key.find('/');
  return end == std::string_view::npos ? std::string_view() : key.substr(0, end);
}

bool IsInNamespace(std::string_view key, std::string_view name) { return !name.empty() && NamespaceOfKey(key) == name; }

}  // namespace regent::server
