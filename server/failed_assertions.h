// Debian's RocksDB is built with assertions, and some damage to a table fails one instead of causing an error. Without a
// record, the node would end in the same way after every start.
#pragma once

#include <functional>
#include <string>

namespace regent::server {

// `on_damage` runs on any thread, just before an assertion in RocksDB's code for tables ends the process. Call it once,
// before a store is opened.
void WatchAssertions(std::function<void(const std::string& what)> on_damage);

}  // namespace regent::server
