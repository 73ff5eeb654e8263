#include "server/startup/start/peer_transport.h"

#include <algorithm>
#include <utility>

#include "server/transport/peer/address_rules.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {

TransportOptions MakeTransportOptions(const Settings& settings, const NodeStorage& storage, std::vector<PeerUrl> listen,
                                      uint64_t seed) {
  TransportOptions options{
      .cluster_id = storage.facts.identity.cluster_id,
      .origin = storage.facts.origin,
      .self = {storage.facts.identity.node_id},
      .incarnation = storage.facts.incarnation,
      .listen = std::move(listen),
      .advertise = [settings](const std::string& host) { return ParsePeerUrls(PeerUrlsAt(settings, host)); },
      .tls = PeerTls(settings),
      .last_index = storage.recovered.last_index,
      .process = seed | 1,
      .seed = seed};
  options.connect_timeout = std::max<Duration>(options.connect_timeout, settings.election_timeout);
  options.hello_timeout = kHandshakeGrowthMax * options.connect_timeout;
  options.unconfirmed_max = std::max(options.unconfirmed_max, 2 * settings.election_timeout);
  return options;
}

}  // namespace regent::server
