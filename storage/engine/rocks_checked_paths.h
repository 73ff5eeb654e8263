// Keeps RocksDB from writing into the wrong store. RocksDB finds its files by their paths. If a disk is mounted over
// the data directory of a running node, these paths lead to another store, whose tables the next flush would overwrite.
// So a callback (RocksOptions::check_directory) confirms the directory before a file is opened, renamed or deleted.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "rocksdb/env.h"

namespace regent::storage {

// Returns an environment that calls `check`, on any thread, before each such operation. If `check` fails, the operation
// fails with an IOError. The new file system shares ownership of the file system of `base`, and may outlive both
// environments.
std::unique_ptr<rocksdb::Env> WithCheckedPaths(rocksdb::Env& base, std::function<absl::Status()> check);

}  // namespace regent::storage
