// The production implementation of Host (host.h), the interface through which a node uses its machine: real key files,
// sockets, threads and the wall clock.
#pragma once

#include <memory>

#include "server/base/config/settings.h"
#include "server/transport/peer/host.h"

namespace regent::server {

// Each one-off request to another node (questions.h) runs on a thread of its own, so that nodes that are switched off
// do not delay the requests to other nodes.
std::unique_ptr<Host> OpenSystemHost(const Settings& settings);

}  // namespace regent::server
