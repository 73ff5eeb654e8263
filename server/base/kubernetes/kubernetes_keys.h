// Builds and parses the keys under which kube-apiserver stores its objects. `regent archive undo` uses them to bring
// back a deleted namespace, and `regent usage` to group keys by resource or namespace. All functions are pure.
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

// Whether `name` is well-formed as a resource (PLURAL or GROUP "/" PLURAL), or as the name of a namespace.
bool IsResourceName(std::string_view name);
bool IsNamespaceName(std::string_view name);
// The key of an object. `space` is its namespace, or empty for a cluster-scoped object.
std::string KeyOfObject(std::string_view resource, std::string_view space, std::string_view name);
// The key of the Namespace object `name`.
std::string NamespaceKey(std::string_view name);
// The key of the ServiceAccount "default" in the namespace `name`. Kubernetes' controllers keep this account in each
// namespace until the namespace terminates.
std::string DefaultAccountKey(std::string_view name);

// The resource in `key`, such as "pods"; empty if the key has another form. `prefix` replaces "/registry/".
std::string_view ResourceOfKey(std::string_view key, std::string_view prefix = kRegistryPrefix);
// The namespace of the object at `key`; empty if it has none. Here and in IsInNamespace, a Namespace object belongs to
// the namespace that it defines.
std::string_view NamespaceOfKey(std::string_view key, std::string_view prefix = kRegistryPrefix);
bool IsInNamespace(std::string_view key, std::string_view name);

}  // namespace regent::server
