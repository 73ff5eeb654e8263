// Manages the disk space of a RocksDB store, as the implementation of EngineSpace (engine.h). RocksDB needs free space
// for flushes and compactions, and frees the space of deleted rows only by rewriting files. This class estimates the
// needed space, pauses compactions while the disk is nearly full, and reclaims the space of deleted rows.
//
// Threads: any.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <unordered_map>

#include "rocksdb/db.h"
#include "storage/engine/engine.h"
#include "storage/engine/rocks_full_disk.h"

namespace regent::storage {

class RocksSpace final : public EngineSpace {
 public:
  // `db` and `guard` must outlive this object.
  RocksSpace(rocksdb::DB& db, FullDiskGuard& guard);

  // Returns the size of the store, and the free space that would remain after a flush and a compaction.
  Use Measure() const override;
  // Between Start and Stop, flushes wait for space instead of failing. Stop is final, and also cancels Defragment.
  void Start() override { guard_.Start(); }
  void Stop() override;
  // Pauses or resumes compactions, and tunes them to the store's contents. Call it about once a second. May block.
  void Maintain() override;
  // Rewrites files until deleted rows take no space. ResourceExhausted: the disk is too full for that.
  absl::Status Defragment() override;

  // Whether the disk has enough free space to flush the memtables now.
  bool FlushFits() const;

 private:
  Use MeasureOnce() const;
  void SwitchCompactions();
  void SwitchGarbageCollection();
  void ShapeLevels();
  void SetOptions(const std::unordered_map<std::string, std::string>& values);
  uint64_t Property(const std::string& name) const;
  uint64_t FolderBytes() const;
  absl::Status RewriteBlobFiles();
  // Compacts all tables, and moves the values out of this share of the blob files, oldest first.
  absl::Status CompactAll(double blob_share);

  rocksdb::DB& db_;
  FullDiskGuard& guard_;
  const rocksdb::Options options_;
  std::atomic<bool> cancelled_{false};
  mutable std::atomic<uint64_t> shortages_{0};  // how often in a row Measure has found too little space
  std::mutex mutex_;                            // held during Maintain; guards the next four
  bool compacts_;                               // automatic compactions are enabled
  bool collects_ = false;                       // compactions collect the garbage of blob files
  bool has_tiny_tables_ = false;                // the levels are shaped for a large store of large values
  int pause_calls_ = 0;                         // the calls of Maintain that remain before compactions may resume
};

}  // namespace regent::storage
