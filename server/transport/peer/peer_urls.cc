#include "server/transport/peer/peer_urls.h"

#include "server/base/runtime/json_log.h"

namespace regent::server {

std::vector<PeerUrl> ParsePeerUrls(const std::vector<std::string>& texts) {
  std::vector<PeerUrl> urls;
  for (const std::string& text : texts) {
    if (const absl::StatusOr<Url> url = ParseUrl(text); url.ok()) urls.push_back(ToPeerUrl(*url));
  }
  return urls;
}

absl::Status EnsurePeerCertificate(const Settings& settings) {
  const bool makes = MakesPeerCertificate(settings);
  LOG_IF(WARNING, settings.peer_auto_tls && !makes) << "ignoring peer auto TLS since certs given";
  if (!makes) return absl::OkStatus();
  std::vector<std::string> hosts;
  for (const Url& url : settings.listen_peer_urls) hosts.push_back(url.host);
  return EnsureSelfCertificate(PeerFixtures(settings), hosts, settings.self_signed_cert_validity);
}

}  // namespace regent::server
