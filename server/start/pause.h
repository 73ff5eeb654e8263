// How a start waits.
#pragma once

#include <chrono>
#include <functional>
#include <string>

namespace regent::server {

// Waits on the calling thread. `why` says for what the start waits. False: the process was asked to end meanwhile.
using Pause = std::function<bool(std::chrono::milliseconds, const std::string& why)>;

}  // namespace regent::server
