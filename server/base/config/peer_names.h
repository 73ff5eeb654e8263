// Host names in the URLs of a new member: two URLs are the same if their hosts have an address in common, and DNS can list
// the members. A member that has data needs neither. All functions block while they look names up.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/config/settings.h"
#include "server/base/net/look_up.h"

namespace regent::server {

struct Resolver {
  std::function<absl::StatusOr<std::vector<std::string>>(const std::string&)> host;  // null: URLs are compared as text
  std::function<absl::StatusOr<std::vector<ServiceRecord>>(const std::string&)> service;
};
inline Resolver SystemResolver() { return {.host = LookUp, .service = LookUpService}; }

// Whether each URL of one list is the same as another one of the other list. Looks nothing up if the texts are equal.
bool AreSameUrls(const std::vector<std::string>& one, std::vector<std::string> other, const Resolver& resolver);

// The value of --initial-cluster according to --discovery-srv. As in etcd, the other members get numbers as names.
absl::StatusOr<std::string> DiscoverCluster(const Settings& settings, const Resolver& resolver);

}  // namespace regent::server
