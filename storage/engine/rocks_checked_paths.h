// RocksDB finds its files by their paths. If a disk is mounted over the data directory of a running node, these paths lead to
// another store, whose tables the next flush would overwrite. So every use of a path asks first (RocksOptions::check_directory).
#pragma once

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "rocksdb/env.h"

namespace regent::storage {

// The file system of the result shares that of `base`, and may outlive both environments.
std::unique_ptr<rocksdb::Env> WithCheckedPaths(rocksdb::Env& base, std::function<absl::Status()> check);

}  // namespace regent::storage
