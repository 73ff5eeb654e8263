// A compatibility layer over the supported releases of RocksDB. Regent builds with several releases, whose APIs and
// bugs differ, and these functions hide the differences. third_party/README.md lists the known faults of each release.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "rocksdb/cache.h"
#include "rocksdb/db.h"
#include "rocksdb/version.h"

// The release as one number for #if, such as 708 for 7.8.
#define REGENT_ROCKSDB_RELEASE (ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR)

// Newer releases define the class Cache in a header of its own.
#if __has_include("rocksdb/advanced_cache.h")
#include "rocksdb/advanced_cache.h"
#endif

namespace regent::storage {

enum class RocksAccess : uint8_t { kReadWrite, kReadOnly };

// Opens the database in `directory` into `*db`.
rocksdb::Status OpenRocks(const rocksdb::Options& options, const std::string& directory, RocksAccess access,
                          std::unique_ptr<rocksdb::DB>* db);

// Sets whether a failure to write RocksDB's OPTIONS file is an error. From 10.2 on it always is, and this has no
// effect.
void RequireOptionsFile(bool required, rocksdb::Options& options);

// Returns RocksDB's limiter for background I/O. Before 8.7, it is wrapped to avoid a lost wake-up in RocksDB.
std::shared_ptr<rocksdb::RateLimiter> MakeRateLimiter(uint64_t bytes_per_second);

}  // namespace regent::storage
