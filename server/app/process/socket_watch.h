// Detects that another program has deleted or replaced the file of a listening unix socket. Such a socket keeps
// listening, but no client can connect any more, while the node still looks healthy to the other nodes. Cleanup jobs
// that remove old files cause this, because a socket file keeps the date on which the process started.
#pragma once

#include <functional>
#include <string>

#include "server/base/runtime/loop.h"

namespace regent::server {

// Notes which file is at `path` now, and checks the path once a second on `loop`. Calls `on_lost` at every check that
// finds another file there, or none. Does nothing if `path` does not exist now.
void WatchSocket(Loop& loop, const std::string& path, std::function<void()> on_lost);

}  // namespace regent::server
