// The addresses that the server listens on.
//
// They are bound before anything is written to the data directory. So a start that fails because a port is in use
// leaves nothing behind, and the next one, with corrected flags, still begins with an empty directory. As in etcd,
// clients that connect early wait. Other members are refused until the node runs, so that members that start together
// do not wait for each other.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/config/settings.h"
#include "server/transport/front/listener.h"
#include "server/transport/peer/peer_url.h"

namespace regent::server {

struct BoundAddresses {
  std::vector<PeerUrl> peers;          // --listen-peer-urls
  std::vector<ListenAddress> clients;  // --listen-client-urls, --listen-client-http-urls
  std::vector<ListenAddress> metrics;  // --listen-metrics-urls
};

// An error names the address, and the other addresses are released.
absl::StatusOr<BoundAddresses> BindAddresses(const Settings& settings);

// The URLs at which clients on this machine reach the gRPC API. For a listener on all interfaces, that is localhost.
std::vector<std::string> LocalClientUrls(const std::vector<ListenAddress>& clients);

}  // namespace regent::server
