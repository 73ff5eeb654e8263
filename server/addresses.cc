#include "server/addresses.h"

#include <grp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/numbers.h"
#include "api/contract/status_macros.h"
#include "server/config/healing_defaults.h"
#include "server/peer/peer_urls.h"
#include "server/runtime/system_error.h"
#include "server/start/node_storage.h"

namespace regent::server {
namespace {

// Lets a group use a file, or enter a directory.
absl::Status ShareWithGroup(const std::string& path, const std::string& name, mode_t mode) {
  gid_t id = 0;
  if (!absl::SimpleAtoi(name, &id)) {
    const group* const found = getgrnam(name.c_str());
    if (found == nullptr)
      return absl::InvalidArgumentError("--client-socket-group: there is no group \"" + name + "\"");
    id = found->gr_gid;
  }
  if (chown(path.c_str(), static_cast<uid_t>(-1), id) == 0 && chmod(path.c_str(), mode) == 0) return absl::OkStatus();
  return absl::UnavailableError("cannot give " + path + " to the group " + name + ": " + SystemError(errno) +
                                ". The server's user must own it, and be in this group");
}

// The socket for clients of this machine is as private as the data. It has its mode before it listens.
absl::Status BindClientSocket(const Settings& settings, ListenAddress& address) {
  const std::filesystem::path folder = std::filesystem::path(address.host).parent_path();
  bool is_own_folder = settings.client_socket.empty();
  for (const std::filesystem::path& created : {folder.parent_path(), folder}) {
    std::error_code error;
    const bool is_new = std::filesystem::create_directories(created, error);
    if (is_new) std::filesystem::permissions(created, std::filesystem::perms::owner_all, error);
    if (error) {
      return absl::UnavailableError("cannot create " + created.string() + ": " + error.message() + kDirectoryAdvice);
    }
    is_own_folder |= is_new;
  }
  REGENT_RETURN_IF_ERROR(BindSocket(address));
  if (chmod(address.host.c_str(), S_IRUSR | S_IWUSR) != 0) {
    return absl::UnavailableError("cannot restrict " + address.host + " to its owner: " + SystemError(errno));
  }
  if (const std::string& group = settings.client_socket_group; !group.empty()) {
    if (is_own_folder) REGENT_RETURN_IF_ERROR(ShareWithGroup(folder, group, S_IRWXU | S_IXGRP));
    REGENT_RETURN_IF_ERROR(ShareWithGroup(address.host, group, S_IRUSR | S_IWUSR | S_IRGRP | S_IWGRP));
  }
  if (listen(address.bound->get(), SOMAXCONN) == 0) return absl::OkStatus();
  return absl::UnavailableError("cannot listen on " + address.host + ": " + SystemError(errno));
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
                           .reuse_port = settings.socket_reuse_port && !url.is_unix()},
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
    if (settings.listens_for_peers_everywhere) peer.address.host.clear();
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
