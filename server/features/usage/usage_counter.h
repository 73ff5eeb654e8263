// Adds up the rows of one state of the store. It depends only on its input.
//
// The versions of a key are adjacent, newest first, so one pass tells which of them the quota counts, whatever the purge
// has deleted so far: a version is released once its successor is compacted, and a tombstone once it is compacted itself.
//
// Memory is bounded: names are cut, and a full table of groups moves its smaller half into the rest. That loses nothing
// for resources and prefixes, whose keys are adjacent. The keys of a namespace are not, so there it clears `is_exact`.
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
  static constexpr size_t kNameBytesMax = 1024;  // a longer name keeps one more byte, which shows that it was cut
  static constexpr size_t kNamespacesMax = 32'768;

  explicit UsageCounter(UsageQuery query) : query_(std::move(query)) {}

  // Takes the leases, the counters and the versions in the order of the store, and ignores other rows. REQUIRES: the row is
  // well-formed (CHECK).
  void Add(std::string_view row, std::string_view value);
  // Call it once, after the last row.
  StoreUsage Finish();

  uint64_t keys() const { return usage_.total.keys; }  // so far

 private:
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
  UsageAmounts ungrouped_;  // apart from `groups_`, because these keys are not adjacent
  StoreUsage usage_;
};

}  // namespace regent::server
