#include "server/base/config/healing_defaults.h"

#include <unistd.h>

#include <array>
#include <filesystem>
#include <system_error>

#include "api/contract/status_macros.h"
#include "server/base/runtime/printable.h"
#include "storage/disk/layout.h"

namespace regent::server {
namespace {

constexpr uint32_t kStatusPort = 2381;

Url TcpUrl(std::string_view scheme, const std::string& host, uint32_t port) {
  Url url = Url::Tcp(scheme, IsIpv6(host) ? "[" + host + "]" : host, port);
  url.host = host;
  return url;
}

// Replaces each listener on all addresses by the machine's own address, because other members cannot connect to
// 0.0.0.0.
std::vector<Url> Advertised(const std::vector<Url>& listeners, const std::string& address) {
  std::vector<Url> urls;
  for (const Url& url : listeners) {
    urls.push_back(IsEveryAddress(url) ? TcpUrl(url.scheme, address, url.port) : url);
  }
  return urls;
}

absl::Status SetPeerDefaults(const Machine& machine, ParsedFlags& flags) {
  Settings& settings = flags.settings;
  settings.peer_auto_tls |= settings.peer_cert_file.empty() && settings.peer_key_file.empty();
  const bool listens = flags.given.contains("listen-peer-urls");
  const bool advertises = flags.given.contains("initial-advertise-peer-urls");
  const std::string wanted = FindAddress(settings.address, machine.cards);
  const absl::StatusOr<std::string> own = wanted.empty() ? machine.address : wanted;
  if (!listens) {
    const bool only_ipv6 = own.ok() && IsIpv6(*own);
    settings.listen_peer_urls = {TcpUrl("https", only_ipv6 ? "::" : "0.0.0.0", kDefaultPeerPort)};
  }
  if (advertises) return absl::OkStatus();
  // A machine without a network can be a cluster of one.
  settings.initial_advertise_peer_urls = Advertised(settings.listen_peer_urls, own.value_or("127.0.0.1"));
  settings.advertises_own_address = settings.initial_advertise_peer_urls != settings.listen_peer_urls;
  if (!settings.advertises_own_address) return absl::OkStatus();
  if (!settings.address.empty() && wanted.empty()) {
    flags.dropped.push_back("this machine has no address and no connected card \"" + Printable(settings.address) +
                            "\", which --address or ETCD_ADDRESS names. The node uses another address until it has");
  }
  // A node that joins offers the address from which it reaches the cluster.
  const bool must_choose = settings.join.empty() && settings.address.empty();
  return must_choose && !absl::IsNotFound(own.status()) ? own.status() : absl::OkStatus();
}

void SetClientDefaults(ParsedFlags& flags) {
  if (flags.given.contains("listen-client-urls")) return;
  Settings& settings = flags.settings;
  Url url{.scheme = "unix", .host = ClientSocketPath(settings)};
  url.text = "unix://" + url.host;
  settings.listen_client_urls = {url};
  if (!flags.given.contains("advertise-client-urls")) settings.advertise_client_urls = {url};
}

}  // namespace

bool IsEveryAddress(const Url& url) {
  return !url.is_unix() && (url.host.empty() || url.host == "0.0.0.0" || url.host == "::");
}

Machine ThisMachine() {
  std::array<char, 256> name{};
  if (gethostname(name.data(), name.size() - 1) != 0) name[0] = '\0';
  return {.host_name = name.data(), .address = OwnAddress(), .cards = CardAddresses()};
}

std::string ClientSocketPath(const Settings& settings) {
  const std::string path =
      settings.client_socket.empty() ? layout::ClientSocket(DataDirectory(settings)) : settings.client_socket;
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return error ? path : absolute.string();
}

std::string DefaultName(const std::string& host_name) {
  std::string name = host_name;
  for (char& c : name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return name;
}

absl::Status SetHealingDefaults(const Machine& machine, ParsedFlags& flags) {
  Settings& settings = flags.settings;
  settings.self_healing |= !settings.join.empty();
  if (!settings.self_healing) return absl::OkStatus();
  if (!flags.given.contains("name") && !machine.host_name.empty()) {
    // A node that ran without --self-healing continues with its data.
    settings.data_dir = DataDirectory(settings);
    settings.name = DefaultName(machine.host_name);
  }
  REGENT_RETURN_IF_ERROR(SetPeerDefaults(machine, flags));
  SetClientDefaults(flags);
  if (!flags.given.contains("listen-metrics-urls")) {
    settings.listen_metrics_urls = {TcpUrl("http", "127.0.0.1", kStatusPort)};
  }
  return absl::OkStatus();
}

}  // namespace regent::server
