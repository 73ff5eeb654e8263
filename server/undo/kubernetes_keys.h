// What undo and usage know about the keys and values of Kubernetes. All functions are pure.
//
//   key      = "/registry/" resource "/" [NAMESPACE "/"] NAME
//   resource = PLURAL | "services/specs" | "services/endpoints" | GROUP.WITH.DOT "/" PLURAL
//
// Names contain no slash, so the number of segments tells whether an object belongs to a namespace.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace regent::server {

inline constexpr std::string_view kRegistryPrefix = "/registry/";

bool IsResourceName(std::string_view name);
bool IsNamespaceName(std::string_view name);
std::string NamespaceKey(std::string_view name);
// The controllers keep this ServiceAccount in each namespace until the namespace terminates.
std::string DefaultAccountKey(std::string_view name);

std::string_view ResourceOfKey(std::string_view key);  // empty: the key has another form
// For both, a Namespace object belongs to itself.
std::string_view NamespaceOfKey(std::string_view key);  // empty: none
bool IsInNamespace(std::string_view key, std::string_view name);

enum class NamespacePhase : uint8_t { kActive, kTerminating, kUnreadable };

// Looks for metadata.deletionTimestamp, in protobuf or JSON. A value that is encrypted at rest is unreadable.
NamespacePhase PhaseOfNamespace(std::string_view value);

}  // namespace regent::server
