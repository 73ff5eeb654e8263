// The listener on the peer port of a *spare*, a node that holds no data and takes no part in Raft. The port still has
// two tasks:
//
//   * It tells other nodes the latest change of the members that the spare has seen
//     (server/transport/peer/history_summary.h). Members that have returned with old data thus learn that the cluster has
//     continued without them.
//   * It redirects a new node that presents a join token to a member. A token leads to the node that issued it, and
//     the spare may have issued tokens while it was a member itself. It also redirects a roll call
//     (server/transport/peer/roll_call.h).
//
// The port refuses everything else.
#pragma once

#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/config/settings.h"
#include "server/startup/start/node_storage.h"
#include "server/transport/forward/member_links.h"
#include "server/transport/peer/tcp_transport.h"

namespace regent::server {

class SparePort {
 public:
  // Binds `listen`, and answers until the port is destroyed. `links` are the spare's connections to the members.
  // `links` and `metrics` must outlive the port.
  static absl::StatusOr<std::unique_ptr<SparePort>> Open(const Settings& settings, const NodeStorage& storage,
                                                         std::vector<PeerUrl> listen, MemberLinks& links,
                                                         Metrics& metrics);
  ~SparePort();

 private:
  SparePort() = default;

  MemberKeys keys_;  // stays empty, so that no peer gets a member list
  std::unique_ptr<TcpTransport> transport_;
};

}  // namespace regent::server
