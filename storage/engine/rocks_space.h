// EngineSpace for RocksDB: how much free space the store needs, and how it returns the space of deleted rows.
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
  // Both must outlive this object.
  RocksSpace(rocksdb::DB& db, FullDiskGuard& guard);

  Use Measure() const override;
  void Start() override { guard_.Start(); }
  void Stop() override;
  void Maintain() override;
  absl::Status Defragment() override;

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
  mutable std::atomic<uint64_t> shortages_{0};  // results of Measure in a row
  std::mutex mutex_;                            // held during Maintain; guards the next four
  bool compacts_;
  bool collects_ = false;         // compactions collect the garbage of blob files
  bool has_tiny_tables_ = false;  // the levels are shaped for a large store of large values
  int pause_calls_ = 0;           // of Maintain, before compactions may resume
};

}  // namespace regent::storage
