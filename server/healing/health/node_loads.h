// Which nodes are busy (server/transport/messages/capacity.h), and which are *strained*: busy for five minutes without a break, within the
// last day. Only strain moves a vote or a copy.
//
// The load may come from the role itself, and end with it. The long memory keeps such a role from moving in a circle. So that
// it outlasts the members, the leader stores it in the settings strained/ID.
//
// Owner: the raft loop.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "api/contract/requests.h"
#include "server/base/planted/mutants.h"
#include "server/base/runtime/loop.h"
#include "server/healing/placement/view.h"
#include "server/transport/messages/capacity.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {

class NodeLoads {
 public:
  static constexpr Duration kStrainedAfter = std::chrono::minutes(5);
  static constexpr Duration kStrainedFor = std::chrono::hours(24);

  explicit NodeLoads(const NodeMutants& mutants) : mutants_(mutants) {}

  // Call it about once a second for each node. The capacity of a silent node is unknown. `is_copying`: the load is no strain.
  void Observe(MonotonicTime now, uint64_t id, const Capacity& capacity, uint64_t data_bytes, bool is_copying);
  void KeepOnly(const std::function<bool(uint64_t id)>& exists);
  // A setting that contradicts the observations; nullopt: none does.
  std::optional<api::SettingRequest> FindOutdatedMark(MonotonicTime now,
                                                      const storage::ClusterSettings& settings) const;

  // Sets busy, strained, relieved, shortage and has_room.
  void Describe(const storage::ClusterSettings& settings, MemberView& node) const;
  Capacity CapacityOf(uint64_t id) const;

 private:
  struct Load {
    MonotonicTime strained_at;  // the last time, or since when the node is known
    Capacity capacity = {};
    uint64_t data_bytes = 0;
    std::optional<MonotonicTime> busy_since = std::nullopt;
  };

  const NodeMutants& mutants_;
  std::map<uint64_t, Load> loads_;
};

}  // namespace regent::server
