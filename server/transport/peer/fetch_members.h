// Asks members of an existing cluster for the member list. Blocks the calling thread.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/transport/peer/hello.h"
#include "server/transport/peer/options.h"

namespace regent::server {

// Tries the URLs in order, each for at most `patience_each`, and returns the first answer. Unavailable: no URL
// answered; the message gives the last error. If `key` is not empty, only the member with this public key is asked.
absl::StatusOr<ClusterMembers> FetchMembers(const std::vector<PeerUrl>& urls, const std::optional<TlsOptions>& tls,
                                            std::chrono::milliseconds patience_each, const std::string& key = "");

}  // namespace regent::server
