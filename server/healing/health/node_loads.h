// Tracks the load of all nodes, so that the leader can move votes and copies of the data away from overloaded machines
// without reacting to short peaks.
//
// A node is *busy* while it is short of CPU, I/O, memory or disk space (server/transport/messages/capacity.h). It is
// *strained* if it was busy for five minutes without a break, within the last day. Only strain moves a vote or a copy.
// A strained node that has given up its copy is *relieved*.
//
// A node's load may come from its vote or its copy, and end when that role moves away. The node would then look idle
// and get the role back, so the strain is remembered for a day. The leader stores it in the replicated setting
// strained/ID, where ID is the node's, so that it survives restarts and changes of the members.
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

  // Call it about once a second for each node, with an unknown (default) capacity for a silent node. `data_bytes` is
  // the size of a copy. `is_copying`: the node is catching up, so its load does not count as strain.
  void Observe(MonotonicTime now, uint64_t id, const Capacity& capacity, uint64_t data_bytes, bool is_copying);
  // Forgets the nodes for which `exists` returns false.
  void KeepOnly(const std::function<bool(uint64_t id)>& exists);
  // Finds a setting strained/ID that contradicts the observations, and returns the request that corrects it, for the
  // leader to propose. nullopt: all settings are up to date.
  std::optional<api::SettingRequest> FindOutdatedMark(MonotonicTime now,
                                                      const storage::ClusterSettings& settings) const;

  // Sets the fields busy, strained, relieved, shortage and has_room of `node`, by its ID.
  void Describe(const storage::ClusterSettings& settings, MemberView& node) const;
  // The last observed capacity of the node; the default value for an unknown node.
  Capacity CapacityOf(uint64_t id) const;

 private:
  struct Load {
    MonotonicTime strained_at;  // when the strain was last observed, or else since when the node is known
    Capacity capacity = {};
    uint64_t data_bytes = 0;
    std::optional<MonotonicTime> busy_since = std::nullopt;
  };

  const NodeMutants& mutants_;
  std::map<uint64_t, Load> loads_;
};

}  // namespace regent::server
