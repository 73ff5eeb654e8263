// A slow model of server/healing/placement/choose.h. It knows only the rules and shares no code with it: it looks at every set of
// members, one after the other.
#pragma once

#include <cstdint>
#include <vector>

#include "server/healing/placement/view.h"

namespace regent::server {

// Ascending.
std::vector<uint64_t> ModelChoose(const VotersView& view);

// The number of the first row in which the best set with this member is worse than `chosen`, starting with 1.
// 0: no set with this member is allowed.
int ModelLosingRow(const VotersView& view, const std::vector<uint64_t>& chosen, raft::NodeId id);

}  // namespace regent::server
