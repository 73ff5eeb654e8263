// Writes a database file of etcd from front to back, from rows in the order of the file, in constant memory. Nothing is
// written twice, so the file can be sent while it is being produced.
//
// The first page names the root, whose number depends on all rows. So the caller adds all rows twice: first to a writer
// that only computes the layout, then to one that writes the pages.
//
//   file   = meta meta { branch or leaf page } root
//
// The pages of a tree are in the order in which they become full: a branch page comes after its children.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/etcd_file/bolt_format.h"

namespace regent::storage {

struct BoltLayout {
  uint64_t root = 0;   // the number of the root page
  uint64_t pages = 0;  // in the whole file
  uint64_t bytes() const { return pages * bolt::kPageBytes; }
};

class BoltWriter {
 public:
  // `buckets`: the names of all buckets, ascending. The first form only computes the layout. The second one appends
  // complete pages to `out`, which the caller may empty between two calls.
  explicit BoltWriter(std::vector<std::string> buckets) : BoltWriter(std::move(buckets), nullptr) {}
  BoltWriter(std::vector<std::string> buckets, const BoltLayout& layout, std::string* out);

  // Adds a row to a bucket. REQUIRES: buckets and keys in ascending order, keys not empty. `value` may be omitted when
  // only the layout is computed.
  void Add(size_t bucket, std::string_view key, uint64_t value_bytes, std::string_view value);
  BoltLayout Finish();

 private:
  struct Element {
    size_t key_bytes = 0;
    uint64_t value_bytes = 0;
    uint64_t child = 0;  // in a branch
  };
  // The page that is being filled at one level of the tree; level 0 holds the leaves.
  struct Page {
    std::vector<Element> elements;
    std::string first_key;
    std::string last_key;  // of a branch
    std::string data;
    uint64_t bytes = bolt::kHeaderBytes;
  };

  BoltWriter(std::vector<std::string> buckets, std::string* out) : buckets_(std::move(buckets)), out_(out) {}

  void AddTo(size_t level, std::string_view key, const Element& element, std::string_view value);
  void SplitBranch(size_t level);
  void WriteChild(size_t level);
  uint64_t WritePage(size_t level, uint32_t element_flags = 0);
  void FinishBucket();
  void WriteMeta(uint64_t id, const BoltLayout& layout);

  const std::vector<std::string> buckets_;
  std::string* const out_;  // null: only the layout
  std::vector<Page> levels_ = std::vector<Page>(1);
  std::vector<uint64_t> roots_;  // of the buckets that are complete; 0: the bucket is empty
  uint64_t next_page_ = 2;
};

}  // namespace regent::storage
