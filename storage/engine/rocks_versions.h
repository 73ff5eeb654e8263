// What differs between the supported releases of RocksDB. third_party/README.md lists their known faults.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "rocksdb/cache.h"
#include "rocksdb/db.h"
#include "rocksdb/version.h"

#define REGENT_ROCKSDB_RELEASE (ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR)

// Newer releases define the class Cache in a header of its own.
#if __has_include("rocksdb/advanced_cache.h")
#include "rocksdb/advanced_cache.h"
#endif

namespace regent::storage {

enum class RocksAccess : uint8_t { kReadWrite, kReadOnly };

rocksdb::Status OpenRocks(const rocksdb::Options& options, const std::string& directory, RocksAccess access,
                          std::unique_ptr<rocksdb::DB>* db);

// From 10.2 on, a store always needs to write its OPTIONS file.
void RequireOptionsFile(bool required, rocksdb::Options& options);

std::shared_ptr<rocksdb::RateLimiter> MakeRateLimiter(uint64_t bytes_per_second);

}  // namespace regent::storage
