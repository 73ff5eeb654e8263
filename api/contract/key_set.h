// A set of keys, made of ranges as requests name them (key_range.h). Ranges that touch or overlap are joined.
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
  std::map<std::string, std::string, std::less<>> ends_;  // by the first key; exclusive; empty: no end
};

}  // namespace regent::api
