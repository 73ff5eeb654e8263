// Reads a database file of etcd (bolt_format.h). The file may come from anywhere: every number in it is checked before it
// is used, and damage is an error that names the page.
//
// Memory: the pages on the way from the root to the current leaf.
//
// Threads: one at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "storage/disk/files.h"

namespace regent::storage {

class BoltReader {
 public:
  // `file` must outlive the reader. DataLoss if it is not a database file, or is damaged or truncated.
  static absl::StatusOr<std::unique_ptr<BoltReader>> Open(File& file);

  // Calls `visit` for all rows of the bucket in ascending order of their keys, until it returns an error, which ForEach
  // then returns. Does nothing if there is no such bucket. The views are valid during the call. DataLoss if the file is
  // damaged.
  using Visit = absl::FunctionRef<absl::Status(std::string_view key, std::string_view value)>;
  [[nodiscard]] absl::Status ForEach(std::string_view bucket, Visit visit);

  // The size of the database, without the hash at the end of a snapshot file.
  uint64_t size_bytes() const { return pages_ * page_bytes_; }
  // Increases with every change of the file by etcd.
  uint64_t transaction() const { return transaction_; }

 private:
  struct Element {
    uint32_t flags = 0;
    std::string_view key;
    std::string_view value;
    uint64_t child = 0;  // in a branch
  };
  struct Bucket {
    std::string name;
    std::string value;
  };
  // One pass over a tree.
  struct Walk {
    bool bucket_names = false;  // the tree is the root's, whose elements are buckets
    std::string last_key;
    bool begun = false;
    uint64_t pages_left = 0;
    Visit visit;
  };

  explicit BoltReader(File& file) : file_(file) {}

  absl::StatusOr<bool> ReadMeta(uint64_t offset, uint64_t file_bytes);
  absl::StatusOr<std::string> ReadPage(uint64_t id) const;
  absl::Status WalkPage(uint64_t id, int depth, Walk& walk);
  absl::Status WalkElements(std::string_view page, uint64_t id, int depth, Walk& walk);
  absl::StatusOr<Element> ElementAt(std::string_view page, uint64_t id, size_t index) const;

  File& file_;
  uint64_t page_bytes_ = 0;
  uint64_t pages_ = 0;
  uint64_t root_ = 0;
  uint64_t transaction_ = 0;
  std::vector<Bucket> buckets_;
};

}  // namespace regent::storage
