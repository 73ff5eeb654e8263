// A unix socket whose name is deleted keeps listening, but nobody can connect to it any more, and the node looks healthy to the
// others. Jobs that remove old files do that, because a socket's date is that of the start.
#pragma once

#include <functional>
#include <string>

#include "server/base/runtime/loop.h"

namespace regent::server {

// Looks at `path` now, and then once a second on `loop`. Calls `on_lost` at each look that finds another file there, or none.
// Does nothing if there is no such file now.
void WatchSocket(Loop& loop, const std::string& path, std::function<void()> on_lost);

}  // namespace regent::server
