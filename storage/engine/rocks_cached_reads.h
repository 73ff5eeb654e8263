// Lets a thread read a store only from memory, including the kernel's page cache. RocksDB's own kBlockCacheTier would refuse
// every read of a file, although most take only a microsecond.
#pragma once

#include <memory>

#include "rocksdb/file_system.h"

namespace regent::storage {

// The operating system's files, whose reads obey CachedReadsOnly.
std::shared_ptr<rocksdb::FileSystem> MakeCachedReadsFileSystem();

// While it exists, a read of the calling thread that might wait for the disk fails and sets `*missed`. So does every read on a
// file system without RWF_NOWAIT, such as FUSE. With a null `missed`, it does nothing.
class CachedReadsOnly {
 public:
  explicit CachedReadsOnly(bool* missed);
  CachedReadsOnly(const CachedReadsOnly&) = delete;
  CachedReadsOnly& operator=(const CachedReadsOnly&) = delete;
  ~CachedReadsOnly();
};

}  // namespace regent::storage
