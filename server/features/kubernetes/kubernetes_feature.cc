#include "server/features/kubernetes/kubernetes_feature.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "server/admin/describe.h"
#include "server/base/config/url.h"
#include "server/base/kubernetes/kubernetes_prefix.h"
#include "server/base/net/ip_address.h"
#include "server/base/runtime/json_object.h"
#include "server/base/runtime/printable.h"
#include "server/features/kubernetes/api_servers.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kReadInterval{1};
constexpr std::chrono::seconds kSearchInterval{5};  // the search for Kubernetes costs more
constexpr std::chrono::seconds kAgeMax{15};

std::string CountOfApiServers(size_t count) {
  return (count == 0 ? "no" : std::to_string(count)) + (count > 1 ? " live API servers" : " live API server");
}

StatusWarning ApiServersWarning(size_t count, size_t needed) {
  return {.code = "few_api_servers",
          .text = "Kubernetes has too few live API servers: " + std::to_string(count) + " instead of " +
                  std::to_string(needed),
          .advice = "Start kube-apiserver on the machines that lack it, or add a machine",
          .title = "Kubernetes"};
}

StatusWarning StaleAddressWarning(const std::string& address) {
  return {
      .code = "stale_api_server",
      .text = "An API server advertises " + address + ", which is not the address of any node",
      .advice = "If its machine has a new address, run kubeadm reset there, delete its Node, reboot, and join it again",
      .title = "Kubernetes"};
}

// Empty if they are unknown: a node that is reached by a name or on the loopback interface may have any address.
std::vector<std::string> PeerAddressesOf(const MemberStatus& node) {
  std::vector<std::string> addresses;
  for (const std::string& url : node.peer_urls) {
    const std::string host = ParseUrl(url).value_or(Url()).host;
    if (!IsIpAddress(host) || host.starts_with("127.") || host == "::1") return {};
    addresses.push_back(host);
  }
  return addresses;
}

}  // namespace

void KubernetesFeature::OnReady() {
  parts_.loop.Post([this] { Read(); });
}

void KubernetesFeature::Read() {
  const std::shared_ptr<const storage::View> view = parts_.store.view();
  Seen seen{.prefix = Last(false).prefix, .api_servers = std::vector<std::string>(), .at = parts_.loop.Now()};
  if (seen.prefix.empty()) {
    const std::shared_ptr<const storage::Rows> rows = view->Freeze();
    if (HoldsKubernetes(*rows)) seen.prefix = FindKubernetesPrefix(*rows);
  }
  if (!seen.prefix.empty()) {
    absl::StatusOr<std::vector<std::string>> read = ReadApiServers(*view, seen.prefix);
    seen.api_servers = read.ok() ? std::optional(*std::move(read)) : std::nullopt;
  }
  const Duration pause = seen.prefix.empty() ? kSearchInterval : kReadInterval;
  {
    const MutexLock lock(mutex_);
    seen_ = std::move(seen);
  }
  parts_.loop.PostAfter(pause, [this] { Read(); });
}

// Without a quorum, the keys neither expire nor are renewed.
KubernetesFeature::Seen KubernetesFeature::Last(bool has_quorum) const {
  const MonotonicTime now = parts_.loop.Now();
  const MutexLock lock(mutex_);
  return has_quorum && now - seen_.at <= kAgeMax ? seen_ : Seen{.prefix = seen_.prefix};
}

size_t KubernetesFeature::Needed(const ClusterStatus& status) const {
  const bool is_alone = status.members.size() + status.spares.size() + status.retired.size() <= 1;
  return is_alone ? std::min<size_t>(parts_.api_servers_min, 1) : parts_.api_servers_min;
}

// After a change of address, one API server is at no node's address, and one node has no API server at its own. The first
// alone is harmless: an API server may run on another machine, or its node may just have been removed.
std::vector<std::string> KubernetesFeature::FindStale(const std::vector<std::string>& live,
                                                      const ClusterStatus& status) const {
  if (parts_.own_addresses == nullptr || parts_.api_servers_min == 0) return {};
  std::set<std::string> stale(live.begin(), live.end());
  bool lacks_api_server = false;
  for (const auto* nodes : {&status.members, &status.spares}) {
    for (const MemberStatus& node : *nodes) {
      const std::vector<std::string> addresses = PeerAddressesOf(node);
      if (addresses.empty()) return {};
      lacks_api_server |= std::ranges::find_first_of(addresses, live) == addresses.end();
      for (const std::string& address : addresses) stale.erase(address);
    }
  }
  if (stale.empty() || !lacks_api_server) return {};
  for (const auto& [address, card] : parts_.own_addresses()) {
    if (stale.contains(address)) return {};  // the operator has put the API servers on another network
  }
  return {stale.begin(), stale.end()};
}

void KubernetesFeature::AddRoutes(Routes& routes) {
  const auto handle = [this](const HttpRequest&, HttpDone done) {
    const Seen seen = Last(parts_.has_leader());
    done(seen.api_servers.has_value() ? HttpResponse{.body = AddressLines(*seen.api_servers)}
                                      : HttpResponse::Text(503, "this member does not know the API servers"));
  };
  routes.Add({"GET", kApiServersPath, handle});
}

StatusSection KubernetesFeature::Describe(const ClusterStatus& status, StatusForm /*form*/) {
  const Seen seen = Last(status.quorum);
  if (seen.prefix.empty()) return {};
  const bool is_known = seen.api_servers.has_value();
  const std::vector<std::string> live = seen.api_servers.value_or(std::vector<std::string>());
  StatusSection section{.title = "Kubernetes",
                        .state = is_known ? CountOfApiServers(live.size()) : "the live API servers are unknown",
                        .json_name = "kubernetes",
                        .json = JsonObject().Flag("known", is_known).Texts("api_servers", live).Take()};
  if (!live.empty()) {
    section.severity = Severity::kGood;
    section.facts = {{"Addresses", ListText(live, "")}};
    section.brief = section.state + " (" + ListText(live, "") + ")";
  }
  if (is_known && live.size() < Needed(status))
    section.warnings.push_back(ApiServersWarning(live.size(), Needed(status)));
  for (const std::string& address : FindStale(live, status)) section.warnings.push_back(StaleAddressWarning(address));
  if (!section.warnings.empty()) section.severity = live.empty() ? Severity::kBad : Severity::kWarning;
  return section;
}

std::optional<std::string> KubernetesFeature::Missing(std::string_view state, const ClusterStatus& status) {
  if (state != "kubernetes") return std::nullopt;
  const Seen seen = Last(status.quorum);
  if (!seen.api_servers.has_value()) return "the live API servers are unknown";
  if (seen.prefix.empty()) return "the store holds no Kubernetes";
  const size_t count = seen.api_servers->size(), needed = std::max<size_t>(Needed(status), 1);
  return count >= needed ? "" : "Kubernetes has " + CountOfApiServers(count) + ", but needs " + std::to_string(needed);
}

void KubernetesFeature::RefreshGauges() {
  const Seen seen = Last(parts_.has_leader());
  std::map<std::vector<std::string>, double> gauges;
  if (!seen.prefix.empty() && seen.api_servers.has_value())
    gauges[{Printable(seen.prefix)}] = static_cast<double>(seen.api_servers->size());
  parts_.metrics.regent_kubernetes_api_servers_min.Set(static_cast<double>(parts_.api_servers_min));
  parts_.metrics.regent_kubernetes_api_servers.SetAll(gauges);
}

}  // namespace regent::server
