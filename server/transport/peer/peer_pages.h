// The two HTTP pages that etcd serves on its peer port, /version and /members, which tools read to find a cluster's
// members. Regent's peer port speaks a binary protocol (frame.h), so these functions recognize an HTTP request among
// the first received bytes, and answer it. A cluster whose members authenticate each other by their public keys serves
// no pages.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/contract/requests.h"

namespace regent::server {

// The contents of the pages.
struct PeerPageFacts {
  uint64_t cluster_id = 0;
  std::vector<api::Member> members;
  bool is_downgraded = false;  // /version reports api::kDowngradeVersion for the cluster and the storage
};

// Whether the first bytes of a connection begin an HTTP request. No frame of the binary protocol begins like this,
// because these bytes would announce a length of 500 MB.
inline bool IsPageRequest(std::string_view received) { return received.starts_with("GET "); }
// Whether the request's headers are complete.
bool IsWholePageRequest(std::string_view received);

// Returns the whole HTTP response, with status 404 for other paths. Close the connection after sending it.
std::string PeerPage(std::string_view request, const PeerPageFacts& facts);

}  // namespace regent::server
