// Lets a thread read from RocksDB without ever waiting for the disk. A thread that serves many connections tries a
// small read this way, and hands the read to another thread if the data is not in memory.
//
// RocksDB's own option for this, kBlockCacheTier, refuses every read of a file, although a read from the kernel's page
// cache takes only a microsecond. So the store uses the file system below, which can read with RWF_NOWAIT.
#pragma once

#include <memory>
#include <string>

#include "rocksdb/file_system.h"

namespace regent::storage {

// Returns a RocksDB file system on the operating system's files, whose reads obey CachedReadsOnly.
std::shared_ptr<rocksdb::FileSystem> MakeCachedReadsFileSystem();
// Returns a RocksDB environment with that file system. It is never destroyed, because the background work of a store
// may outlive any owner.
rocksdb::Env* CachedReadsEnvironment();

// Returns the text of an error. RocksDB names a damaged table file, but not a damaged blob file, so this function adds
// the blob file that the calling thread has used last. REQUIRES: this thread has just met the error, in a store that
// uses the file system above.
std::string RocksErrorText(const rocksdb::Status& error);

// While this object exists, each read of the calling thread that might wait for the disk fails and sets `*missed`. On a
// file system without RWF_NOWAIT, such as FUSE, every read of a file fails in this way. If `missed` is null, the object
// does nothing.
class CachedReadsOnly {
 public:
  explicit CachedReadsOnly(bool* missed);
  CachedReadsOnly(const CachedReadsOnly&) = delete;
  CachedReadsOnly& operator=(const CachedReadsOnly&) = delete;
  ~CachedReadsOnly();
};

}  // namespace regent::storage
