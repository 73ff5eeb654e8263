// Handles fatal errors, after which the process must end at once, without an orderly shutdown.
#pragma once

#include <functional>
#include <string>

namespace regent::server {

// Logs `why`, and exits with an error without running destructors. From any thread.
[[noreturn]] void EndProcess(const std::string& why);

// Any part of the server may start a thread, and none can do without it. From this call on, a thread that the system
// refuses ends the process with advice instead of a crash. Call it after the log is open.
void ExitIfThreadsRunOut();

// Debian's RocksDB is built with assertions, and some damage to a table file fails an assertion instead of returning an
// error. Unless the damage is recorded for a repair, the node would crash in the same way after every start. So this
// function registers `on_damage`, which runs just before such an assertion aborts the process. Null removes the
// callback. Call it while no store is open.
void WatchAssertions(std::function<void(const std::string& what)> on_damage);

}  // namespace regent::server
