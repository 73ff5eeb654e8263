// The zone of a Kubernetes node: the label topology.kubernetes.io/zone of its Node object, which is in this store. A member
// has the same name as its node.
//
//   key     PREFIX/minions/NAME    see server/base/kubernetes/kubernetes_prefix.h
//   value   "k8s" 00 Unknown        protobuf messages of Kubernetes; only the fields that lead to the label are listed
//   Unknown    = { raw: bytes = 2, encoding: string = 3 }   without an encoding, raw is the Node
//   Node       = { metadata: ObjectMeta = 1 }
//   ObjectMeta = { labels: Label* = 11 }
//   Label      = { key: string = 1, value: string = 2 }
//
// The value may be compressed. An object in JSON, or an encrypted one, is unreadable. Its member keeps the zone that it has.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "server/core/membership/directory.h"
#include "server/core/membership/leadership.h"
#include "server/core/replica/proposer.h"

namespace regent::server {

// `object`: the value of the key. nullopt: it has no such label, or it is unreadable.
std::optional<std::string> FindZoneLabel(std::string_view object);
bool IsReadableNode(std::string_view object);

// Keeps the settings node-zone/ID in step with the labels. The leader reads them every minute, and when a member has
// joined.
//
// Owner: the raft loop. The background loop reads the store.
class KubernetesZones {
 public:
  KubernetesZones(Replica& replica, Proposer& proposer, const Directory& directory, const Leadership& leadership)
      : replica_(replica), proposer_(proposer), directory_(directory), leadership_(leadership) {}

  // Call it at every heartbeat interval.
  void Tick();

 private:
  using Zones = std::map<uint64_t, std::optional<std::string>>;  // by member; empty: none; nullopt: unreadable

  void OnRead(const Zones& zones);

  Replica& replica_;
  Proposer& proposer_;
  const Directory& directory_;
  const Leadership& leadership_;
  bool busy_ = false;
  MonotonicTime next_;
  std::set<uint64_t> unreadable_;  // members about which the log has warned
  size_t members_ = 0;             // with the spares, when the labels were last read
};

}  // namespace regent::server
