// The fast way to check a RocksDB store for corruption: compares its tables and blob files with the whole-file
// checksums in its MANIFEST. Reading one file after the other, from start to end, is much faster than reading the
// values in the order of their keys. If this check cannot prove the store intact, the caller reads all rows
// (rocks_check.h).
//
// The check bypasses the page cache where the file system allows that, so it sees what is on the disk and evicts
// nothing.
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
    kOpen,      // not finished: call Step again
    kIntact,    // all files match their checksums
    kUnproven,  // a file differs, cannot be read, or has no checksum, as in stores from early versions of Regent
  };

  // `written` has the checksums of files that the caller has just written. A file whose checksum there matches the
  // MANIFEST is not read.
  explicit FileSums(rocksdb::DB& db, const FileCrcs& written = {});
  ~FileSums() { Close(); }
  FileSums(const FileSums&) = delete;
  FileSums& operator=(const FileSums&) = delete;

  // Reads at most `bytes_max` further bytes. Before it returns kUnproven, it evicts the unproven files from the page
  // cache, so that a check of their rows reads the disk, too.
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
