#include "server/app/process/addresses.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/app/process/client_socket.h"
#include "server/base/config/healing_defaults.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

// Whether some listener has an IPv6 address and this port. 0.0.0.0 must then leave IPv6 to it.
bool HasIpv6Listener(const Settings& settings, uint32_t port) {
  return std::ranges::any_of(AllListenUrls(settings),
                             [port](const Url& url) { return !url.is_unix() && url.port == port && IsIpv6(url.host); });
}

absl::Status Bind(const Settings& settings, const std::vector<Url>& urls, ListenAddress::Serves serves,
                  std::vector<ListenAddress>* bound) {
  for (const Url& url : urls) {
    const auto security = url.is_secure() ? ListenAddress::Security::kTls : ListenAddress::Security::kPlain;
    // http and https URLs with the same address share a port.
    const auto same = std::find_if(bound->begin(), bound->end(), [&](const ListenAddress& other) {
      return other.serves == serves && other.host == url.host && other.port == url.port;
    });
    if (same != bound->end() && same->security != security && (url.is_unix() || url.port != 0)) {
      same->security = ListenAddress::Security::kBoth;
      continue;
    }
    ListenAddress address{{.is_unix = url.is_unix(),
                           .host = url.host,
                           .port = static_cast<uint16_t>(url.port),
                           .reuse_port = settings.socket_reuse_port && !url.is_unix(),
                           .only_ipv4 = HasIpv6Listener(settings, url.port)},
                          serves,
                          security};
    const bool is_private = url.is_unix() && url.host == ClientSocketPath(settings);
    REGENT_RETURN_IF_ERROR(is_private ? BindClientSocket(settings, address) : ReserveSocket(address));
    bound->push_back(std::move(address));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<BoundAddresses> BindAddresses(const Settings& settings) {
  BoundAddresses bound;
  for (const Url& url : settings.listen_peer_urls) {
    PeerUrl peer = ToPeerUrl(url);
    peer.address.only_ipv4 = HasIpv6Listener(settings, url.port);
    peer.address.reuse_port = settings.socket_reuse_port && !url.is_unix();
    REGENT_RETURN_IF_ERROR(BindSocket(peer.address));
    bound.peers.push_back(std::move(peer));
  }
  const bool split = !settings.listen_client_http_urls.empty();
  REGENT_RETURN_IF_ERROR(Bind(settings, settings.listen_client_urls,
                              split ? ListenAddress::Serves::kRpcOnly : ListenAddress::Serves::kRpcAndHttp,
                              &bound.clients));
  REGENT_RETURN_IF_ERROR(
      Bind(settings, settings.listen_client_http_urls, ListenAddress::Serves::kHttpOnly, &bound.clients));
  REGENT_RETURN_IF_ERROR(Bind(settings, settings.listen_metrics_urls, ListenAddress::Serves::kMetrics, &bound.metrics));
  return bound;
}

std::vector<std::string> LocalClientUrls(const std::vector<ListenAddress>& clients) {
  std::vector<std::string> urls;
  for (const ListenAddress& address : clients) {
    if (address.serves == ListenAddress::Serves::kHttpOnly) continue;
    const bool is_everywhere = address.host.empty() || address.host == "0.0.0.0" || address.host == "::";
    const std::string host = is_everywhere && !address.is_unix ? "localhost" : address.host;
    const bool is_secure = address.security == ListenAddress::Security::kTls;
    const std::string scheme = std::string(address.is_unix ? "unix" : "http") + (is_secure ? "s://" : "://");
    urls.push_back(scheme + ToText({.is_unix = address.is_unix, .host = host, .port = address.port}));
  }
  return urls;
}

}  // namespace regent::server
