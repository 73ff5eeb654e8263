// Runs RocksDB on a storage::Files (storage/disk/files.h), so that the log and the store share one simulated disk that
// records, loses and fails. RocksDB's background work runs on a thread that only advances on request, so the order of
// all disk calls follows from a seed.
//
// Only one thread runs at any time: the owner's thread, or the background thread while the owner waits in Step. The
// background thread stops before each change to the disk. A test can therefore simulate a crash, or do other work,
// between any two calls of a flush or a compaction.
//
// Calls that wait for background work (a flush, a stalled write, closing a database) block forever on the owner's
// thread. Make them through RunBeside, or after Drain.
//
// Owner: the thread that created it. It must outlive the database.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "storage/disk/files.h"

namespace rocksdb {
class Env;
}

namespace regent::testing {

// Mutants: these syncs report success but are not done.
struct DroppedSyncs {
  bool tables = false;
  bool manifest = false;
  bool folder = false;
};

struct RocksDiskOptions {
  DroppedSyncs dropped;
  // At every open, RocksDB writes its options to a file, reads them back and compares, which takes longer than the rest
  // of the open. Nothing uses the file later. Without it, RocksDB continues as after a failed write of that file.
  bool options_file = true;
};

class RocksDisk {
 public:
  enum class Job : uint8_t { kNone, kFlush, kCompaction };

  RocksDisk(storage::Files& files, RocksDiskOptions options);
  ~RocksDisk();

  rocksdb::Env* environment() const;

  // True if background work is waiting or running.
  bool busy() const;
  // The background work that has started and not finished.
  Job job() const;

  // Lets background work run through its next change to the disk, or to its end.
  void Step();
  // Runs all background work to its end.
  void Drain();
  // Runs `call` on a separate thread, together with background work, until both have finished. Calls `between` after
  // each step.
  void RunBeside(const std::function<void()>& call, const std::function<void()>& between);

 private:
  class Worker;
  class FileSystem;
  class Environment;

  const std::unique_ptr<Worker> worker_;
  const std::unique_ptr<Environment> environment_;
};

}  // namespace regent::testing
