// The charts of the status page, as inline SVG. They contain no text from users.
#pragma once

#include <span>
#include <string>

#include "server/features/usage/usage_status.h"

namespace regent::server {

// A section with writes, latency, disk syncs and size. The time axis covers the samples in whole minutes.
std::string ActivitySection(std::span<const ActivitySample> samples);

}  // namespace regent::server
