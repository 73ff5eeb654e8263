#include "server/base/kubernetes/kubernetes_object.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "api/contract/wire.h"
#include "server/base/kubernetes/compressed_object.h"
#include "server/base/kubernetes/kubernetes_keys.h"

namespace regent::server {
namespace {

constexpr std::string_view kProtobufMagic("k8s\0", 4);
constexpr std::string_view kEncryptionMagic = "k8s:enc:";
constexpr std::string_view kCborMagic = "\xd9\xd9\xf7";

// A value within an object. Its children have a number in protobuf, and a name in JSON. One that is absent is empty.
class ObjectPart {
 public:
  ObjectPart() = default;
  explicit ObjectPart(api::WireField field) : field_(field) {}
  explicit ObjectPart(const nlohmann::json& json) : json_(&json) {}

  // Without a name, JSON has the child's fields in its parent.
  std::vector<ObjectPart> All(int number, const char* name) const {
    std::vector<ObjectPart> all;
    if (json_ == nullptr) {
      for (api::WireReader reader(field_.bytes); const std::optional<api::WireField> field = reader.Next();) {
        if (field->tag == api::BytesTag(number) || field->tag == api::VarintTag(number)) all.emplace_back(*field);
      }
    } else if (const auto found = name == nullptr ? json_->end() : json_->find(name); found == json_->end()) {
      if (name == nullptr) all.push_back(*this);
    } else if (found->is_array()) {
      for (const nlohmann::json& element : *found) all.emplace_back(element);
    } else if (!found->is_null()) {
      all.emplace_back(*found);
    }
    return all;
  }
  ObjectPart Child(int number, const char* name) const {
    const std::vector<ObjectPart> all = All(number, name);
    return all.empty() ? ObjectPart() : all.back();
  }
  std::string Text(int number, const char* name) const { return Child(number, name).text(); }

  void AddEntries(int number, const char* name, std::map<std::string, std::string>& entries) const {
    for (const ObjectPart& part : All(number, name)) {
      if (part.json_ == nullptr) entries[part.Text(1, "")] = part.Text(2, "");
      if (part.json_ == nullptr || !part.json_->is_object()) continue;
      for (const auto& entry : part.json_->items()) entries[entry.key()] = ObjectPart(entry.value()).text();
    }
  }

  std::string text() const {
    return json_ != nullptr && json_->is_string() ? json_->get<std::string>() : std::string(field_.bytes);
  }
  uint64_t number() const {
    return json_ != nullptr && json_->is_number_unsigned() ? json_->get<uint64_t>() : field_.varint;
  }
  bool IsMessage() const {
    if (json_ != nullptr) return json_->is_object();
    api::WireReader reader(field_.bytes);
    while (reader.Next().has_value()) {
    }
    return !field_.bytes.empty() && !reader.malformed();
  }

 private:
  api::WireField field_;
  const nlohmann::json* json_ = nullptr;
};

void ReadService(const ObjectPart& spec, KubernetesObject& object) {
  std::vector<ObjectPart> addresses = spec.All(18, "clusterIPs"), ports = spec.All(12, "healthCheckNodePort");
  if (addresses.empty()) addresses = spec.All(3, "clusterIP");
  for (const ObjectPart& port : spec.All(1, "ports")) ports.push_back(port.Child(5, "nodePort"));
  for (const ObjectPart& address : addresses) {
    if (!address.text().empty() && address.text() != "None") object.holds.push_back("the cluster IP " + address.text());
  }
  for (const ObjectPart& port : ports) {
    if (port.number() != 0)
      object.last_node_port = object.holds.emplace_back("the node port " + std::to_string(port.number()));
  }
}

// A provisioner deletes the data of a released volume without looking for its claim.
void ReadVolume(const ObjectPart& spec, const std::string& phase, KubernetesObject& object) {
  const std::string policy = spec.Text(5, "persistentVolumeReclaimPolicy");
  object.deletes_data = policy == "Delete" || policy == "Recycle";
  const ObjectPart claim = spec.Child(4, "claimRef"), csi = spec.Child(2, nullptr).Child(22, "csi");
  if (phase == "Released" || phase == "Failed") {
    object.is_ending |= object.deletes_data;
  } else if (!claim.Text(4, "uid").empty()) {
    object.claim = {"v1", "PersistentVolumeClaim", claim.Text(2, "namespace"), claim.Text(3, "name"),
                    claim.Text(4, "uid")};
  }
  if (object.deletes_data && csi.IsMessage())
    object.holds.push_back("the disk " + csi.Text(2, "volumeHandle") + " of " + csi.Text(1, "driver"));
}

KubernetesObject ReadObjectParts(std::string_view resource, const ObjectPart& top, std::string api_version) {
  const ObjectPart metadata = top.Child(1, "metadata"), spec = top.Child(2, "spec");
  if (!top.IsMessage() || !metadata.IsMessage()) return {};
  KubernetesObject object{.form = KubernetesObject::Form::kReadable,
                          .encoding = std::move(api_version),
                          .uid = metadata.Text(5, "uid"),
                          .is_ending = !metadata.Text(9, "deletionTimestamp").empty()};
  for (const ObjectPart& owner : metadata.All(13, "ownerReferences"))
    object.owners.push_back(
        {owner.Text(5, "apiVersion"), owner.Text(1, "kind"), "", owner.Text(3, "name"), owner.Text(4, "uid")});
  if (resource == "services/specs") ReadService(spec, object);
  if (resource == kVolumeResource) ReadVolume(spec, top.Child(3, "status").Text(1, "phase"), object);
  if (resource == kClaimResource) object.volume = spec.Text(3, "volumeName");
  if (resource == "secrets" || resource == "configmaps") top.AddEntries(2, "data", object.entries);
  if (resource == "configmaps") top.AddEntries(3, "binaryData", object.entries);
  if (resource == "leases") object.holder = spec.Text(1, "holderIdentity");
  if (resource == "jobs") object.expires = !spec.All(8, "ttlSecondsAfterFinished").empty();
  if (resource == kDefinitionResource) {
    object.defined_kind = spec.Child(3, "names").Text(4, "kind");
    for (const ObjectPart& version : spec.All(7, "versions")) object.versions.push_back(version.Text(1, "name"));
  }
  return object;
}

//   value = "k8s:enc:" PROVIDER ":" VERSION ":" NAME ":" data
//
// The data of KMS v2 is a message that names the key in the KMS.
std::string EncryptionOf(std::string_view value) {
  constexpr size_t kNameBytesMax = 512;
  value.remove_prefix(kEncryptionMagic.size());
  size_t end = 0;
  for (int fields = 0; fields < 3 && end < value.size(); ++fields)
    end = std::min(value.find(':', end), value.size() - 1) + 1;
  std::string name(value.substr(0, std::min(end, kNameBytesMax)));
  if (name.starts_with("kms:v2:"))
    name += ObjectPart(api::WireField{.bytes = value.substr(end)}).Text(2, "").substr(0, kNameBytesMax);
  if (name.ends_with(':')) name.pop_back();
  return name;
}

}  // namespace

KubernetesObject ReadKubernetesObject(std::string_view key, std::string_view value) {
  const std::string_view resource = ResourceOfKey(key);
  if (resource.empty()) return {};
  if (value.starts_with(kEncryptionMagic))
    return {.form = KubernetesObject::Form::kHidden, .encoding = EncryptionOf(value)};
  std::string buffer;
  const std::optional<std::string_view> plain = DecompressObject(value, buffer);
  if (!plain.has_value()) return {.form = KubernetesObject::Form::kHidden, .encoding = "an unknown compression"};
  value = *plain;
  if (value.starts_with(kCborMagic)) return {.form = KubernetesObject::Form::kHidden, .encoding = "CBOR"};
  if (value.starts_with(kProtobufMagic)) {
    const ObjectPart envelope(api::WireField{.bytes = value.substr(kProtobufMagic.size())});
    if (!envelope.IsMessage()) return {};
    return ReadObjectParts(resource, envelope.Child(2, ""), envelope.Child(1, "").Text(1, ""));
  }
  const nlohmann::json json = nlohmann::json::parse(value, nullptr, /*allow_exceptions=*/false);
  const ObjectPart top(json);
  return ReadObjectParts(resource, top, top.Text(0, "apiVersion"));
}

NamespacePhase PhaseOfNamespace(std::string_view value) {
  const KubernetesObject object = ReadKubernetesObject(NamespaceKey("any"), value);
  if (object.form != KubernetesObject::Form::kReadable) return NamespacePhase::kUnreadable;
  return object.is_ending ? NamespacePhase::kTerminating : NamespacePhase::kActive;
}

}  // namespace regent::server
