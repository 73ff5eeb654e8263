// Computes what fills the store, for `regent usage` and the status. The caller passes in the rows of one consistent
// state of the store, and gets the keys, bytes and writes for each *group* of keys: a Kubernetes resource, a namespace
// or a key prefix (usage_query.h). The result depends only on the input.
//
// Sizes are those that the quota counts. A compaction frees quota at once, although its rows are deleted later in the
// background. The result does not depend on how far that deletion has got: the versions of a key are adjacent, newest
// first, so one pass can tell which still count. A version stops counting when the compaction reaches the next newer
// version, and a tombstone when the compaction reaches the tombstone itself.
//
// Memory is bounded. Long names are truncated, and when the table of groups is full, its smaller half is added to
// StoreUsage::rest. The largest resources and prefixes stay exact, because the keys of each are adjacent. The keys of a
// namespace are scattered, so in that case StoreUsage::is_exact becomes false.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/features/usage/usage_query.h"
#include "server/features/usage/usage_status.h"
#include "storage/mvcc/counters.h"

namespace regent::server {

class UsageCounter {
 public:
  // A longer name is truncated to one byte more than this, so that the output can tell that it was truncated.
  static constexpr size_t kNameBytesMax = 1024;
  static constexpr size_t kNamespacesMax = 32'768;  // the size of the table of groups, when grouping by namespace

  explicit UsageCounter(UsageQuery query) : query_(std::move(query)) {}

  // Counts one row. Pass the rows of leases, the row of counters and the rows of versions in the store's order; other
  // rows are ignored. REQUIRES: the row is well-formed (CHECK).
  void Add(std::string_view row, std::string_view value);
  // Returns the result. Call it once, after the last row.
  StoreUsage Finish();

  uint64_t keys() const { return usage_.total.keys; }  // the live keys counted so far

 private:
  // The key whose versions are being added.
  struct Key {
    std::string rows;  // the prefix of its rows
    std::string name;
    UsageAmounts amounts;
    std::optional<int64_t> successor;  // the revision of the version that was added last
  };

  void AddVersion(std::string_view row, std::string_view value);
  void EndKey();
  UsageAmounts& Group(std::string_view name);
  std::vector<NamedUsage> TakeFirstGroups(size_t count);

  const UsageQuery query_;
  storage::Counters counters_;
  Key key_;
  std::map<std::string, UsageAmounts, std::less<>> groups_;
  UsageAmounts ungrouped_;  // the keys without a group; not in `groups_`, because they are not adjacent
  StoreUsage usage_;
};

}  // namespace regent::server
