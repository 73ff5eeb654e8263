// Finds and rewrites the table files that hold a secret row (IsSecretRow in keys.h), for RemoveSecrets in rocks_engine.h.
//
// Deleting such a row would not be enough, because RocksDB keeps older versions of a row until a compaction meets them.
// Rewriting all files would make every backup a full one. So each table records in a property whether it has a version of
// a secret row, and only those tables are rewritten. A table from a release without that property counts as having one.
#pragma once

#include <memory>
#include <string>

#include "rocksdb/options.h"
#include "rocksdb/table_properties.h"
#include "storage/engine/rocks_engine.h"

namespace regent::storage {

// Writes the property of each new table.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeSecretMarker();

// Opens the store in `directory` with `options`, and replaces its tables that hold a secret row.
rocksdb::Status RewriteSecretTables(rocksdb::Options options, const std::string& directory,
                                    WithoutSecret without_secret);

}  // namespace regent::storage
