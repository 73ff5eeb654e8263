// Random views of a cluster, and their text for failure reports.
#pragma once

#include <cstdint>
#include <string>

#include "server/healing/placement/view.h"

namespace regent::server {

// The same seed gives the same view. `members_max` is at most 15.
VotersView MakeRandomView(uint64_t seed, size_t members_min, size_t members_max);

std::string Print(const VotersView& view);

}  // namespace regent::server
