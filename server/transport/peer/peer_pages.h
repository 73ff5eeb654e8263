// The two HTTP pages that etcd has on its peer port, /version and /members. Tools read them to find a cluster's members.
// Clusters whose members know each other by their keys show no pages.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/contract/requests.h"

namespace regent::server {

struct PeerPageFacts {
  uint64_t cluster_id = 0;
  std::vector<api::Member> members;
  bool is_downgraded = false;
};

// No frame begins like this: it would announce 500 MB.
inline bool IsPageRequest(std::string_view received) { return received.starts_with("GET "); }
bool IsWholePageRequest(std::string_view received);

// The whole response, after which the connection closes.
std::string PeerPage(std::string_view request, const PeerPageFacts& facts);

}  // namespace regent::server
