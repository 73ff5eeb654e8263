// What undo and usage know about the keys of Kubernetes. All functions are pure.
//
//   key      = "/registry/" resource "/" [NAMESPACE "/"] NAME
//   resource = PLURAL | "services/specs" | "services/endpoints" | GROUP.WITH.DOT "/" PLURAL
//
// Names contain no slash, so the number of segments tells whether an object belongs to a namespace.
#pragma once

#include <string>
#include <string_view>

namespace regent::server {

inline constexpr std::string_view kRegistryPrefix = "/registry/";

bool IsResourceName(std::string_view name);
bool IsNamespaceName(std::string_view name);
std::string KeyOfObject(std::string_view resource, std::string_view space,
                        std::string_view name);  // `space` may be empty
std::string NamespaceKey(std::string_view name);
// The controllers keep this ServiceAccount in each namespace until the namespace terminates.
std::string DefaultAccountKey(std::string_view name);

std::string_view ResourceOfKey(std::string_view key,
                               std::string_view prefix = kRegistryPrefix);  // empty: the key has another form
// For both, a Namespace object belongs to itself.
std::string_view NamespaceOfKey(std::string_view key, std::string_view prefix = kRegistryPrefix);  // empty: none
bool IsInNamespace(std::string_view key, std::string_view name);

}  // namespace regent::server
