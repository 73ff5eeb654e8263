#include "server/features/undo/endangered_volumes.h"

#include <algorithm>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/base/kubernetes/kubernetes_keys.h"

namespace regent::server {

absl::StatusOr<EndangeredVolumes> EndangeredVolumes::Find(PresentKeys& present) {
  EndangeredVolumes found;
  REGENT_RETURN_IF_ERROR(present.Visit(KeyOfObject(kVolumeResource, "", ""), [&found](const UndoKey& one) {
    const KubernetesObject volume = ReadKubernetesObject(one.key, one.value);
    if (volume.form == KubernetesObject::Form::kHidden) found.volumes_.push_back({one.key, ""});
    if (volume.deletes_data && volume.claim.has_value())
      found.volumes_.push_back({one.key, KeyOfObject(kClaimResource, volume.claim->space, volume.claim->name)});
    return true;
  }));
  for (Volume& volume : found.volumes_) {
    if (volume.claim.empty()) continue;
    REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> stored, present.Find(volume.claim));
    KubernetesObject claim = ReadKubernetesObject(volume.claim, stored.value_or(UndoKey()).value);
    volume.may_be_owned = claim.form == KubernetesObject::Form::kHidden || !claim.owners.empty();
    volume.owners = std::move(claim.owners);
  }
  return found;
}

// The owners of owners are not followed: any workload of the namespace may be one, and any object of the cluster.
std::string EndangeredVolumes::DependingOn(const UndoKey& key) const {
  const KubernetesObject object = ReadKubernetesObject(key.key, key.value);
  if (object.form == KubernetesObject::Form::kOther) return "";
  const std::string_view space = NamespaceOfKey(key.key), resource = ResourceOfKey(key.key);
  const bool may_own = !IsPrerequisite(key.key) && resource != kVolumeResource;
  for (const Volume& volume : volumes_) {
    const bool is_claim = volume.claim.empty() ? resource == kClaimResource : volume.claim == key.key;
    const bool is_near = volume.claim.empty() || space.empty() || space == NamespaceOfKey(volume.claim);
    if (is_claim || (may_own && is_near && volume.may_be_owned) ||
        std::ranges::count(volume.owners, object.uid, &ObjectReference::uid) > 0)
      return volume.key;
  }
  return "";
}

}  // namespace regent::server
