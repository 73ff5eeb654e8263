// Compares the tables and blob files of a store with the checksums of whole files in its MANIFEST. It reads one file after
// the other from start to end, which is much faster than reading the values in the order of their keys.
// It bypasses the page cache where the file system allows that, so it sees the disk and evicts nothing.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "rocksdb/db.h"
#include "rocksdb/file_checksum.h"
#include "storage/disk/file_check.h"

namespace regent::storage {

class FileSums {
 public:
  enum class Result : uint8_t {
    kOpen,
    kIntact,
    kUnproven,  // a file differs, cannot be read, or has no checksum, like those that release c97e74c wrote
  };

  // `written`: as for FileCheck::Know.
  explicit FileSums(rocksdb::DB& db, const FileCrcs& written = {});
  ~FileSums() { Close(); }
  FileSums(const FileSums&) = delete;
  FileSums& operator=(const FileSums&) = delete;

  // Reads at most `bytes_max` bytes. With kUnproven, the unproven files have left the page cache.
  Result Step(size_t bytes_max);

 private:
  Result Read(size_t bytes_max);
  bool OpenLast();
  void Close();
  void EvictRest();

  const std::string directory_;
  std::vector<uint64_t> numbers_;  // of the files that are left; the last one is being read
  std::vector<std::string> checksums_;
  bool is_listed_ = false;  // every file has a checksum
  std::string path_;
  int file_ = -1;
  uint64_t offset_ = 0;
  std::unique_ptr<rocksdb::FileChecksumGenerator> sum_;
  std::string buffer_;
};

}  // namespace regent::storage
