// Lets the store survive a full disk, by wrapping RocksDB's file system and listening to its errors.
//
// RocksDB cannot safely continue after a failed flush or a failed write to its MANIFEST, and a restart would only
// repeat the failure. So these writes wait until there is disk space. A compaction must not wait, because its
// unfinished output occupies the missing space: it fails, and RocksDB deletes the output. Flushes and compactions leave
// the last kLeftFreeBytes free, because Raft's log needs them for the deletes that free space.
//
// Every other error of a background job ends the process. No write is lost, because the next start replays Raft's log.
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
  // The disk space that flushes and compactions leave free for Raft's log.
  static constexpr uint64_t kLeftFreeBytes = 4 << 20;

  // A simulated disk has its own threads. The guard does not wrap it, so no write waits for it.
  enum class Disk : uint8_t { kReal, kSimulated };

  // Guards the files in `directory`. `base` must outlive the guard.
  FullDiskGuard(rocksdb::Env& base, Disk disk, std::string directory);

  // The environment with which to open the store. The store must be closed before the guard is destroyed.
  rocksdb::Env* environment() const { return &environment_; }

  // Writes wait for space only between Start and Stop. Stop is final, and makes waiting writes fail.
  void Start() { started_.store(true); }
  void Stop();
  bool active() const { return started_.load() && !stopped_.load(); }
  bool stopped() const { return stopped_.load(); }

  // The free bytes and inodes on the store's disk; a very large number if they are unknown.
  uint64_t FreeBytes() const;
  uint64_t FreeInodes() const;
  // Pauses before a write is tried again. Returns false if the write should give up, because the guard is not active.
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
