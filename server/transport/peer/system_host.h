// The machine on which this process runs.
#pragma once

#include <memory>

#include "server/base/config/settings.h"
#include "server/transport/peer/host.h"

namespace regent::server {

// Each question has a thread while it lasts, so that nodes that are switched off do not delay the others.
std::unique_ptr<Host> OpenSystemHost(const Settings& settings);

}  // namespace regent::server
