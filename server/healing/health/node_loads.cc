#include "server/healing/health/node_loads.h"

#include "raft/planted_bug.h"

namespace regent::server {

void NodeLoads::Observe(MonotonicTime now, uint64_t id, const Capacity& capacity, uint64_t data_bytes,
                        bool is_copying) {
  Load& load = loads_.try_emplace(id, Load{.strained_at = now}).first->second;
  load.capacity = capacity;
  load.data_bytes = data_bytes;
  if (!IsBusy(capacity, data_bytes, load.busy_since.has_value())) return load.busy_since.reset();
  if (is_copying || !load.busy_since.has_value()) load.busy_since = now;
  if (now - *load.busy_since >= kStrainedAfter) load.strained_at = now;
}

void NodeLoads::KeepOnly(const std::function<bool(uint64_t id)>& exists) {
  std::erase_if(loads_, [&exists](const auto& load) { return !exists(load.first); });
}

std::optional<api::SettingRequest> NodeLoads::FindOutdatedMark(MonotonicTime now,
                                                               const storage::ClusterSettings& settings) const {
  for (const auto& [id, load] : loads_) {
    const bool is_strained = load.busy_since.has_value() && now - *load.busy_since >= kStrainedAfter;
    const bool has_ended = now - load.strained_at >= kStrainedFor ||
                           (PLANTED(mutants_.strain_ends_at_once) && !load.busy_since.has_value());
    if (!is_strained && !has_ended) continue;
    if (settings.Of(id).strained == is_strained) continue;
    return api::SettingRequest{storage::MemberSetting(storage::kStrainedSettings, id), is_strained ? "on" : ""};
  }
  return std::nullopt;
}

void NodeLoads::Describe(const storage::ClusterSettings& settings, MemberView& node) const {
  const storage::NodeSettings stored = settings.Of(node.id.value);
  node.strained = stored.strained;
  node.relieved = stored.relieved;
  const auto found = loads_.find(node.id.value);
  if (found == loads_.end()) return;
  const Load& load = found->second;
  node.busy = load.busy_since.has_value();
  node.shortage = Shortage(load.capacity, load.data_bytes);
  node.has_room = HasRoom(load.capacity, load.data_bytes);
}

Capacity NodeLoads::CapacityOf(uint64_t id) const {
  const auto found = loads_.find(id);
  return found == loads_.end() ? Capacity() : found->second.capacity;
}

}  // namespace regent::server
