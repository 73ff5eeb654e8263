// Limits on the size of a cluster, and on what a node that joins says about itself. The member that it contacts checks them, and so does the leader.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace regent::server {

inline constexpr size_t kMembersMax = 15;  // with healing on; otherwise, NodeOptions::learners_max limits the learners
inline constexpr size_t kNodesMax = 300;   // members and spares of one cluster
inline constexpr size_t kJoinNameBytesMax = 255;  // of the name, and of the zone
inline constexpr size_t kJoinUrlsMax = 8;

// Errors: InvalidArgument, with a text for the newcomer's operator.
inline absl::Status CheckJoinName(const std::string& name) {
  if (!name.empty() && name.size() <= kJoinNameBytesMax) return absl::OkStatus();
  return absl::InvalidArgumentError("the name of a member must have 1 to 255 bytes");
}
inline absl::Status CheckJoinUrls(const std::vector<std::string>& peer_urls) {
  if (!peer_urls.empty() && peer_urls.size() <= kJoinUrlsMax) return absl::OkStatus();
  return absl::InvalidArgumentError("a member must have 1 to 8 peer URLs");
}

}  // namespace regent::server
