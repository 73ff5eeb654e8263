// The DNS lookups with which a new member finds itself and its peers at its first start, as in etcd. Its own peer URL
// may be spelled with another host name in --initial-cluster, so URLs are compared by their addresses. With
// --discovery-srv, SRV records list the members. A member that already has data needs neither lookup.
//
// All functions block while they look up names.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/config/settings.h"
#include "server/base/net/look_up.h"

namespace regent::server {

// The lookups, which tests replace. `host` returns the IP addresses of a name, and `service` its SRV records.
struct Resolver {
  std::function<absl::StatusOr<std::vector<std::string>>(const std::string&)> host;  // null: URLs are compared as text
  std::function<absl::StatusOr<std::vector<ServiceRecord>>(const std::string&)> service;
};
inline Resolver SystemResolver() { return {.host = LookUp, .service = LookUpService}; }

// Whether the two lists have the same URLs, in any order. Two URLs are the same if their schemes and ports are equal
// and their hosts have an address in common. Looks nothing up if the texts are equal.
bool AreSameUrls(const std::vector<std::string>& one, std::vector<std::string> other, const Resolver& resolver);

// Builds the value of --initial-cluster from the SRV records of --discovery-srv. As in etcd, the other members get
// numbers as names. NotFound if no record leads to this member.
absl::StatusOr<std::string> DiscoverCluster(const Settings& settings, const Resolver& resolver);

}  // namespace regent::server
