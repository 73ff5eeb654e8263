// Lets a thread read a store only from memory, including the kernel's page cache. RocksDB's own kBlockCacheTier would refuse
// every read of a file, although most take only a microsecond.
#pragma once

#include <memory>
#include <string>

#include "rocksdb/file_system.h"

namespace regent::storage {

// The operating system's files, whose reads obey CachedReadsOnly.
std::shared_ptr<rocksdb::FileSystem> MakeCachedReadsFileSystem();
// An environment with these files. Never destroyed, because the background work of a store may outlive any owner.
rocksdb::Env* CachedReadsEnvironment();

// The text of an error. RocksDB names a damaged table, but not a damaged blob file, so this adds the one that the calling
// thread has used last. REQUIRES: this thread has just met the error, in a store with these files.
std::string RocksErrorText(const rocksdb::Status& error);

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
