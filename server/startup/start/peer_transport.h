// The options of the transport between members, for the running node and for a start that copies a store.
#pragma once

#include <vector>

#include "server/startup/start/node_storage.h"
#include "server/transport/peer/options.h"

namespace regent::server {

// `seed` must be random. The caller sets TransportOptions::keys.
TransportOptions MakeTransportOptions(const Settings& settings, const NodeStorage& storage, std::vector<PeerUrl> listen,
                                      uint64_t seed);

}  // namespace regent::server
