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

// While it exists with `skips` set, the blob cache answers the calling thread's lookups with a placeholder, so RocksDB reads
// no blob file. The mode belongs to the thread because RocksDB passes nothing from an iterator to its cache. Keep it only
// around one Seek or Next, and do not nest it: any other read on the thread would get the placeholder as its value.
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
