// Forwards RocksDB's warnings and errors to the server's log and drops its other messages. This replaces the LOG file
// that RocksDB would write into the store's folder: in builds with assertions, such as Debian's, the writer of that
// file ends the process when the disk is full.
#pragma once

#include <memory>

#include "rocksdb/env.h"

namespace regent::storage {

// Forwards messages of at least the level `least`. FATAL_LEVEL: only messages that precede the end of the process.
std::shared_ptr<rocksdb::Logger> MakeRocksLog(rocksdb::InfoLogLevel least);

}  // namespace regent::storage
