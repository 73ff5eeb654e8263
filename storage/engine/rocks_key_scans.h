// Lets a scan of keys skip the values in blob files, each of which costs a read. RocksDB has an option for that from 9.8 on.
// In 7.8, the blob cache gives such a scan the same byte for every value. The releases in between read the values.
#pragma once

#include <memory>

#include "rocksdb/cache.h"
#include "rocksdb/iterator.h"
#include "rocksdb/options.h"

namespace regent::storage {

// The blob cache of a store that keeps its values in `cache`.
std::shared_ptr<rocksdb::Cache> MakeBlobCache(std::shared_ptr<rocksdb::Cache> cache);

// A scan of keys needs these options, and a SkippingValues around each move of its iterator.
void AllowSkippedValues(rocksdb::ReadOptions& options);

// Applies to the calling thread while it exists, if `skips`.
class SkippingValues {
 public:
  explicit SkippingValues(bool skips);
  SkippingValues(const SkippingValues&) = delete;
  SkippingValues& operator=(const SkippingValues&) = delete;
  ~SkippingValues();
};

// Whether the stored value of the current row is not empty, even if it was skipped.
bool HasValue(const rocksdb::Iterator& row);

}  // namespace regent::storage
