// Lets a scan that needs only keys, such as a count, skip large values. RocksDB keeps those in separate blob files, and
// its iterator normally reads the value of each row that it passes, which costs one read per key.
//
// The method depends on RocksDB's release. From 9.8 on, there is a read option. In 7.8, a wrapper around the blob cache
// answers each lookup of such a scan with a one-byte placeholder. The releases in between read the values.
#pragma once

#include <memory>

#include "rocksdb/cache.h"
#include "rocksdb/iterator.h"
#include "rocksdb/options.h"

namespace regent::storage {

// Returns the blob cache for a store that caches its values in `cache`: the wrapper in 7.8, and otherwise `cache`
// itself.
std::shared_ptr<rocksdb::Cache> MakeBlobCache(std::shared_ptr<rocksdb::Cache> cache);

// Prepares the options of a key-only scan. The scan also needs a SkippingValues around each move of its iterator.
void AllowSkippedValues(rocksdb::ReadOptions& options);

// While it exists with `skips` set, the blob cache answers the calling thread's lookups with a placeholder, so RocksDB
// reads no blob file. The mode belongs to the thread because RocksDB passes nothing from an iterator to its cache. Keep
// it only around one Seek or Next, and do not nest it: any other read on the thread would get the placeholder as its
// value.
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
