// Resolves names. Blocks, so it must not run on a loop.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

// Returns at least one IP address as text. Unavailable: the name does not resolve, or no name server answers.
absl::StatusOr<std::vector<std::string>> LookUp(const std::string& host);

struct ServiceRecord {
  std::string host;  // without the final dot
  uint16_t port = 0;
};
// The SRV records of a name, such as _etcd-server._tcp.example.com. Empty: there are none. Unavailable: no name server
// answers.
absl::StatusOr<std::vector<ServiceRecord>> LookUpService(const std::string& name);

}  // namespace regent::server
