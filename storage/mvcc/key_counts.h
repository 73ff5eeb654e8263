// Counts the live keys of any range without walking it: kube-apiserver needs the count on every page of a list. The key
// space is split into buckets of about 64 to 256 keys. A bucket holds the keys from its separator up to the next one.
//
//   row 'n' separator -> live:v dead:v
//
// `live` is exact. `dead` is roughly the number of tombstone rows that remain in the bucket. A count scans the buckets
// at the two edges of its range, so a bucket is split when live + dead grows too large.
//
// Every batch that completes an entry also writes the changed rows, with the counts at that moment. Splitting and
// merging never change a sum, so after a crash at any point the loaded tree is correct.
//
// The rows of a large store are loaded when the first range, creation or deletion needs them, by whichever thread that is.
// The writer changes no row before that, so a reader never loads counts that are newer than its view.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/engine/engine.h"
#include "storage/mvcc/versions.h"

namespace regent::storage {

// A tree of two levels; immutable once published.
class CountTree {
 public:
  struct Bucket {
    uint32_t live = 0;
    uint32_t dead = 0;
  };
  struct Leaf {
    std::shared_ptr<const std::vector<std::string>> separators;  // ascending, one for each bucket, at least one
    std::vector<Bucket> buckets;
    int64_t live = 0;      // the sum over the buckets
    uint64_t edition = 0;  // the tree's edition when this copy was made; the writer modifies leaves of its own edition
                           // in place and copies older ones
  };
  // The location of a key's bucket.
  struct Place {
    size_t leaf = 0;
    size_t bucket = 0;
    auto operator<=>(const Place&) const = default;
  };

  using Leaves = std::vector<std::shared_ptr<Leaf>>;  // at least one; the first separator of all is ""

  // The counts in the rows of `engine`, which must exist while the tree or a copy is used.
  explicit CountTree(const Engine& engine);

  // Whether the counts are in memory. A store with more than one leaf reads them at their first use, so that it opens
  // quickly. Until then, every other function of the tree blocks on the disk, and a read that must not wait avoids them.
  bool is_loaded() const;

  // For the writer.
  Leaves& leaves();
  const Leaves& leaves() const;

  Place Find(std::string_view key) const;
  const std::string& SeparatorAt(Place place) const { return (*leaves()[place.leaf]->separators)[place.bucket]; }
  const Bucket& BucketAt(Place place) const { return leaves()[place.leaf]->buckets[place.bucket]; }
  int64_t LiveBefore(Place place) const;  // the sum over all buckets before this one
  int64_t live() const;                   // the sum over all buckets

  // The number of live keys in [key, range_end). Sums up whole buckets and scans the two at the edges. `through` is the
  // position in the history that this tree describes.
  absl::StatusOr<int64_t> Count(const RowSource& rows, std::string_view key, std::string_view range_end,
                                Position through) const;

  // The live keys of the buckets that lie completely in [key, range_end): a lower bound of Count that reads no row.
  int64_t CountAtLeast(std::string_view key, std::string_view range_end) const;

 private:
  class StoredLeaves;

  std::shared_ptr<StoredLeaves> stored_;  // if not null, it takes the place of leaves_; copies of the tree share it
  Leaves leaves_;
};

// Ends the process if a complete scan of a range has found fewer keys than CountTree::CountAtLeast.
void CheckScan(int64_t found, int64_t at_least);

// The value of a count row; nullopt: malformed.
std::optional<CountTree::Bucket> ParseBucket(std::string_view value);

// Maintains the tree. Owner: the apply loop.
class KeyCounts {
 public:
  explicit KeyCounts(const Engine& engine) : tree_(engine) {}

  // The tree with all changes noted so far.
  const CountTree& tree() const { return tree_; }
  // An immutable copy of the tree.
  std::shared_ptr<const CountTree> Publish();

  void Created(std::string_view key) { Note(key, 1, 0); }
  void Deleted(std::string_view key) { Note(key, -1, 1); }
  void TombstonePurged(std::string_view key) { Note(key, 0, -1); }

  // Adds the rows that have changed since the last call to `batch`.
  void WriteRows(Batch& batch);

  // Splits buckets that have grown too large and merges those that have become small. `through` is the position of the
  // newest noted change.
  void Balance(const RowSource& rows, Position through);

 private:
  struct Piece {
    std::string separator;
    CountTree::Bucket bucket;
  };

  void Note(std::string_view key, int live, int dead);
  CountTree::Leaf& MutableLeaf(size_t leaf);
  void Cut(const std::string& separator, const RowSource& rows, Position through);
  std::vector<Piece> ScanBucket(CountTree::Place place, const RowSource& rows, Position through) const;
  void MergeWithNext(const std::string& separator);
  void Replace(size_t leaf, size_t first_bucket, size_t buckets, std::vector<Piece> pieces);
  void SplitLeaf(size_t leaf);
  void JoinWithNextLeaf(size_t leaf);

  CountTree tree_;
  std::shared_ptr<const CountTree> published_;
  uint64_t edition_ = 1;
  bool changed_ = true;               // since Publish
  std::set<std::string> unwritten_;   // separators of rows to write or to delete
  std::set<std::string> unbalanced_;  // separators of buckets to split or to merge
};

}  // namespace regent::storage
