// Draws the charts of the last hour on a member's HTML status page, as inline SVG. The charts contain no text from
// users, so nothing needs escaping.
#pragma once

#include <span>
#include <string>

#include "server/features/usage/usage_status.h"

namespace regent::server {

// Returns an HTML section with four charts: write rate, store size, write latency and disk sync time. `samples` are in
// order, oldest first, and may be empty. The time axis covers the samples, rounded up to whole minutes.
std::string ActivitySection(std::span<const ActivitySample> samples);

}  // namespace regent::server
