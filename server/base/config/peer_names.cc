#include "server/base/config/peer_names.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/contract/status_macros.h"
#include "server/base/config/url.h"

namespace regent::server {
namespace {

bool IsSameUrl(const std::string& one_text, const std::string& other_text, const Resolver& resolver) {
  const absl::StatusOr<Url> one = ParseUrl(one_text), other = ParseUrl(other_text);
  if (!one.ok() || !other.ok() || one->is_unix() || one->scheme != other->scheme || one->port != other->port)
    return false;
  if (one->host == other->host) return true;
  if (resolver.host == nullptr) return false;
  if (one->host == "localhost" || other->host == "localhost") return false;  // as in etcd
  const auto addresses = [&](const Url& url) { return resolver.host(url.host).value_or(std::vector<std::string>()); };
  const std::vector<std::string> first = addresses(*one);
  return std::ranges::find_first_of(first, addresses(*other)) != first.end();
}

}  // namespace

bool AreSameUrls(const std::vector<std::string>& one, std::vector<std::string> other, const Resolver& resolver) {
  if (one.size() != other.size()) return false;
  std::vector<std::string> rest;
  for (const std::string& url : one) {
    if (const auto equal = std::ranges::find(other, url); equal != other.end()) {
      other.erase(equal);
    } else {
      rest.push_back(url);
    }
  }
  for (const std::string& url : rest) {
    const auto same =
        std::ranges::find_if(other, [&](const std::string& text) { return IsSameUrl(url, text, resolver); });
    if (same == other.end()) return false;
    other.erase(same);
  }
  return true;
}

absl::StatusOr<std::string> DiscoverCluster(const Settings& settings, const Resolver& resolver) {
  const std::string suffix = settings.discovery_srv_name.empty() ? "" : "-" + settings.discovery_srv_name;
  const std::string domain = suffix + "._tcp." + settings.discovery_srv;
  std::vector<std::string> members;
  bool has_own = false;
  for (const auto& [scheme, service] : {std::pair("https", "_etcd-server-ssl"), std::pair("http", "_etcd-server")}) {
    REGENT_ASSIGN_OR_RETURN(const std::vector<ServiceRecord> records, resolver.service(service + domain));
    for (const ServiceRecord& record : records) {
      const std::string url = Url::Tcp(scheme, record.host, record.port).text;
      if (url.find_first_of(",=") != std::string::npos)
        return absl::InvalidArgumentError("an SRV record has the invalid URL " + url);
      const bool is_own = std::ranges::any_of(settings.initial_advertise_peer_urls,
                                              [&](const Url& own) { return IsSameUrl(url, own.text, resolver); });
      has_own |= is_own;
      const std::string number = std::to_string(members.size());
      members.push_back(
          absl::StrCat(is_own ? settings.name : number, !is_own && number == settings.name ? "-=" : "=", url));
    }
  }
  if (has_own) return absl::StrJoin(members, ",");
  return absl::NotFoundError("cannot find local etcd member \"" + settings.name +
                             "\" in SRV records: none of _etcd-server-ssl" + domain + " and _etcd-server" + domain +
                             " leads to " + JoinUrls(settings.initial_advertise_peer_urls));
}

}  // namespace regent::server
