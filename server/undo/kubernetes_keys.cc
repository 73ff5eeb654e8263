#include "server/undo/kubernetes_keys.h"

#include <nlohmann/json.hpp>
#include <optional>

#include "api/contract/wire.h"

namespace regent::server {
namespace {

constexpr size_t kNamespaceBytesMax = 63;
constexpr size_t kGroupBytesMax = 253;
constexpr std::string_view kProtobufMagic("k8s\0", 4);
constexpr int kRawField = 2;                // of runtime.Unknown
constexpr int kMetadataField = 1;           // of Namespace
constexpr int kDeletionTimestampField = 9;  // of ObjectMeta

// Empty: the field is absent. nullopt: the message is absent or malformed.
std::optional<std::string_view> SubMessage(std::optional<std::string_view> message, int number) {
  if (!message.has_value() || message->empty()) return std::nullopt;
  std::string_view found;
  api::WireReader reader(*message);
  while (const std::optional<api::WireField> field = reader.Next()) {
    if (field->tag == api::BytesTag(number)) found = field->bytes;
  }
  if (reader.malformed()) return std::nullopt;
  return found;
}

NamespacePhase PhaseInProtobuf(std::string_view envelope) {
  const auto time = SubMessage(SubMessage(SubMessage(envelope, kRawField), kMetadataField), kDeletionTimestampField);
  if (!time.has_value()) return NamespacePhase::kUnreadable;
  return time->empty() ? NamespacePhase::kActive : NamespacePhase::kTerminating;
}

NamespacePhase PhaseInJson(std::string_view text) {
  const nlohmann::json object = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  const auto metadata = object.find("metadata");
  if (metadata == object.end() || !metadata->is_object()) return NamespacePhase::kUnreadable;
  const auto time = metadata->find("deletionTimestamp");
  return time == metadata->end() || time->is_null() ? NamespacePhase::kActive : NamespacePhase::kTerminating;
}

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

std::string NamespaceKey(std::string_view name) { return "/registry/namespaces/" + std::string(name); }

std::string DefaultAccountKey(std::string_view name) {
  return "/registry/serviceaccounts/" + std::string(name) + "/default";
}

std::string_view ResourceOfKey(std::string_view key) {
  if (!key.starts_with(kRegistryPrefix)) return {};
  key.remove_prefix(kRegistryPrefix.size());
  size_t end = key.find('/');
  if (end == std::string_view::npos) return {};
  const std::string_view first = key.substr(0, end);
  if (first == "services" || first.find('.') != std::string_view::npos) end = key.find('/', end + 1);
  return end == std::string_view::npos ? std::string_view() : key.substr(0, end);
}

std::string_view NamespaceOfKey(std::string_view key) {
  const std::string_view resource = ResourceOfKey(key);
  if (resource.empty()) return {};
  key.remove_prefix(kRegistryPrefix.size() + resource.size() + 1);
  if (resource == "namespaces") return key;
  const size_t end = key.find('/');
  return end == std::string_view::npos ? std::string_view() : key.substr(0, end);
}

bool IsInNamespace(std::string_view key, std::string_view name) { return !name.empty() && NamespaceOfKey(key) == name; }

NamespacePhase PhaseOfNamespace(std::string_view value) {
  return value.starts_with(kProtobufMagic) ? PhaseInProtobuf(value.substr(kProtobufMagic.size())) : PhaseInJson(value);
}

}  // namespace regent::server
