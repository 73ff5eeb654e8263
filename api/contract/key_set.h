// The set of keys that a user may read or write, for permission checks. The set is built from ranges, which are given
// as `key` and `range_end` like in etcd's requests (key_range.h). Ranges that touch or overlap are merged, so a request
// may span several permissions.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace regent::api {

class KeySet {
 public:
  // REQUIRES: the range is not empty.
  void Add(std::string_view key, std::string_view range_end);

  // Whether all keys of the range are in the set. As in etcd, an empty range needs `key` to be in it.
  bool Covers(std::string_view key, std::string_view range_end) const;

 private:
  // The first key of each range -> its exclusive end; empty: no end.
  std::map<std::string, std::string, std::less<>> ends_;
};

}  // namespace regent::api
