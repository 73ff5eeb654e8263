// The peer port of a spare. It answers questions about the history of the cluster (server/peer/testimony.h), so that members
// of an older history learn of the later one, and refuses everything else.
#pragma once

#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "server/config/settings.h"
#include "server/forward/member_links.h"
#include "server/peer/tcp_transport.h"
#include "server/start/node_storage.h"

namespace regent::server {

class SpareWitness {
 public:
  // Binds `listen`. `links` and `metrics` must outlive the witness.
  static absl::StatusOr<std::unique_ptr<SpareWitness>> Open(const Settings& settings, const NodeStorage& storage,
                                                            std::vector<PeerUrl> listen, MemberLinks& links,
                                                            Metrics& metrics);
  ~SpareWitness();

 private:
  SpareWitness() = default;

  MemberKeys keys_;  // none, so that nobody gets a member list
  std::unique_ptr<TcpTransport> transport_;
};

}  // namespace regent::server
