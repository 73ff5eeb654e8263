// The peer port of a spare. It answers questions about the history of the cluster (server/transport/peer/testimony.h), so that members
// of an older history learn of the later one. It refers newcomers to a member, because it may have issued their tokens while it
// was one. It refuses everything else.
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
  // Binds `listen`. `links` and `metrics` must outlive the port.
  static absl::StatusOr<std::unique_ptr<SparePort>> Open(const Settings& settings, const NodeStorage& storage,
                                                         std::vector<PeerUrl> listen, MemberLinks& links,
                                                         Metrics& metrics);
  ~SparePort();

 private:
  SparePort() = default;

  MemberKeys keys_;  // none, so that nobody gets a member list
  std::unique_ptr<TcpTransport> transport_;
};

}  // namespace regent::server
