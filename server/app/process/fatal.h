// Ends the process at once, from any thread.
#pragma once

#include <functional>
#include <string>

namespace regent::server {

[[noreturn]] void EndProcess(const std::string& why);

// Debian's RocksDB is built with assertions, and some damage to a table fails one instead of causing an error. Without a
// record, the node would end in the same way after every start. So `on_damage` runs just before such an assertion ends the
// process. Call it while no store is open.
void WatchAssertions(std::function<void(const std::string& what)> on_damage);

}  // namespace regent::server
