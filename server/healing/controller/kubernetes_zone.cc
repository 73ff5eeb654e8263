#include "server/healing/controller/kubernetes_zone.h"

#include <memory>
#include <utility>

#include "api/contract/hexadecimal.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "server/base/kubernetes/compressed_object.h"
#include "server/base/kubernetes/kubernetes_prefix.h"
#include "server/base/runtime/json_log.h"
#include "storage/cluster/cluster_settings.h"
#include "storage/mvcc/view.h"

namespace regent::server {
namespace {

constexpr Duration kReadInterval = std::chrono::minutes(1);
constexpr std::string_view kMagic("k8s\0", 4);
constexpr std::string_view kZoneLabel = "topology.kubernetes.io/zone";

// The first field of the message with this tag; nullopt if it is missing or the message is malformed before it.
std::optional<std::string_view> FindField(std::string_view message, uint32_t tag) {
  api::WireReader reader(message);
  while (const std::optional<api::WireField> field = reader.Next()) {
    if (field->tag == tag) return field->bytes;
  }
  return std::nullopt;
}

// The result may point into `buffer`.
std::optional<std::string_view> FindMetadata(std::string_view value, std::string& buffer) {
  std::string_view object = DecompressObject(value, buffer).value_or("");
  if (!object.starts_with(kMagic)) return std::nullopt;
  object.remove_prefix(kMagic.size());
  if (!FindField(object, api::BytesTag(3)).value_or("").empty()) return std::nullopt;
  return FindField(FindField(object, api::BytesTag(2)).value_or(""), api::BytesTag(1));
}

std::optional<std::string> ReadZone(const storage::View& view, const std::string& nodes, const std::string& name) {
  if (name.empty()) return "";
  const absl::StatusOr<api::RangeResult> found = view.Range({.key = nodes + name});
  if (!found.ok()) return std::nullopt;
  if (found->count == 0) return "";
  std::string field;
  for (const std::string& chunk : found->kvs.chunks()) field += chunk;
  const std::optional<std::string_view> key_value = FindField(field, api::BytesTag(found->kvs.field_number()));
  const std::string_view object = FindField(key_value.value_or(""), api::BytesTag(5)).value_or("");
  if (!IsReadableNode(object)) return std::nullopt;
  return FindZoneLabel(object).value_or("");
}

}  // namespace

bool IsReadableNode(std::string_view object) {
  std::string buffer;
  return FindMetadata(object, buffer).has_value();
}

std::optional<std::string> FindZoneLabel(std::string_view object) {
  std::string buffer;
  const std::optional<std::string_view> metadata = FindMetadata(object, buffer);
  if (!metadata.has_value()) return std::nullopt;
  api::WireReader reader(*metadata);
  while (const std::optional<api::WireField> label = reader.Next()) {
    if (label->tag != api::BytesTag(11) || FindField(label->bytes, api::BytesTag(1)) != kZoneLabel) continue;
    const std::optional<std::string_view> zone = FindField(label->bytes, api::BytesTag(2));
    if (!zone.has_value() || zone->empty()) return std::nullopt;
    return std::string(*zone);
  }
  return std::nullopt;
}

void KubernetesZones::Tick() {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  if (busy_ || !leadership_.leads() || replica_.stopping.load()) return;
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  const size_t nodes = cluster->members.size() + cluster->spares.size();
  if (now < next_ && nodes == members_) return;
  busy_ = true;
  next_ = now + kReadInterval;
  members_ = nodes;
  replica_.seams.background.Post([this, cluster, view = replica_.seams.state_machine.view()] {
    Zones zones;
    const std::string keys = FindKubernetesPrefix(*view->Freeze()) + "minions/";
    for (const api::Member& member : cluster->members) zones.emplace(member.id, ReadZone(*view, keys, member.name));
    for (const storage::NodeRecord& spare : cluster->spares) zones.emplace(spare.id, ReadZone(*view, keys, spare.name));
    replica_.seams.raft_loop.Post([this, zones = std::move(zones)] { OnRead(zones); });
  });
}

void KubernetesZones::OnRead(const Zones& zones) {
  busy_ = false;
  if (!leadership_.leads() || replica_.stopping.load()) return;
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  for (const auto& [member, read] : zones) {
    if (!read.has_value()) {
      LOG_IF(WARNING, unreadable_.insert(member).second) << "the Kubernetes node of a member is stored encrypted "
                                                            "or as JSON, so the member keeps its zone. To "
                                                            "change it, run regent set NODE zone=ZONE"
                                                         << Field("member-id", Hexadecimal(member));
      continue;
    }
    unreadable_.erase(member);
    const std::string& zone = *read;
    api::SettingRequest setting{.name = storage::MemberSetting(storage::kNodeZoneSettings, member), .value = zone};
    if (cluster->settings.Of(member).kubernetes_zone == zone || !storage::CheckSetting(setting).ok()) continue;
    proposer_.ProposeOwn(std::move(setting), 0, [](const absl::Status& status) {
      LOG_IF(WARNING, !status.ok()) << "failed to store the zone of a Kubernetes node: " << status;
    });
  }
}

}  // namespace regent::server
