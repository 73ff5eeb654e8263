// Builds the options of the TCP transport between members: this member's IDs, its addresses, TLS and the timeouts. A
// running member needs this transport, and so does a start that copies another member's store for a repair
// (store_fetch.h). Both take the options from here, so that they present the same identity to their peers.
#pragma once

#include <vector>

#include "server/startup/start/node_storage.h"
#include "server/transport/peer/options.h"

namespace regent::server {

// `listen` are the peer addresses to listen on. `seed` must be random. The caller sets TransportOptions::keys, the
// public keys by which the transport recognises the members.
TransportOptions MakeTransportOptions(const Settings& settings, const NodeStorage& storage, std::vector<PeerUrl> listen,
                                      uint64_t seed);

}  // namespace regent::server
