// Stands between RocksDB and a full disk. RocksDB cannot safely continue after a failed flush or a failed write to its
// MANIFEST, and a restart would only repeat them. So these writes wait for space. A compaction must not wait, because its
// output takes the space that is missing: it fails, and RocksDB deletes the output. Neither takes the last megabytes,
// which the log needs for the deletes that free space.
//
// Every other error of a background job ends the process. The log can replay everything.
//
// Threads: any.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "rocksdb/env.h"
#include "rocksdb/listener.h"

namespace regent::storage {

class FullDiskGuard final : public rocksdb::EventListener {
 public:
  static constexpr uint64_t kLeftFreeBytes = 4 << 20;

  enum class Disk : uint8_t { kReal, kSimulated };  // a simulated one has its own threads, and nothing waits for it

  // Guards the files in `directory`. `base` must outlive the guard.
  FullDiskGuard(rocksdb::Env& base, Disk disk, std::string directory);

  // For the store, which must be closed before the guard is destroyed.
  rocksdb::Env* environment() const { return &environment_; }

  // See EngineSpace.
  void Start() { started_.store(true); }
  void Stop();
  bool active() const { return started_.load() && !stopped_.load(); }
  bool stopped() const { return stopped_.load(); }

  // A very large number if it is unknown.
  uint64_t FreeBytes() const;
  uint64_t FreeInodes() const;
  // Pauses before another attempt to write. False: give up.
  bool AwaitSpace();
  // Whether a compaction has run out of space since the last call.
  bool TakeFailedCompaction() { return compaction_failed_.exchange(false); }

  void OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo&) override;
  void OnSubcompactionCompleted(const rocksdb::SubcompactionJobInfo&) override;
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status, bool* recover) override {
    *recover = false;
  }

 private:
  const std::string directory_;
  const std::unique_ptr<rocksdb::Env> guarded_;
  rocksdb::Env& environment_;
  std::atomic<bool> started_{false};
  std::atomic<bool> stopped_{false};
  std::atomic<bool> compaction_failed_{false};
  std::mutex mutex_;  // for stop_
  std::condition_variable stop_;
};

}  // namespace regent::storage
