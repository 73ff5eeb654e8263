#include "api/contract/key_set.h"

#include <iterator>
#include <utility>

#include "api/contract/key_range.h"

namespace regent::api {
namespace {

// Whether a range with this end includes or touches `key`.
bool EndReaches(std::string_view end, std::string_view key) { return end.empty() || key <= end; }

}  // namespace

void KeySet::Add(std::string_view key, std::string_view range_end) {
  std::string begin(key);
  std::string end = IsSingleKey(range_end) ? begin + '\0' : std::string(IsFromKey(range_end) ? "" : range_end);
  auto other = ends_.upper_bound(begin);
  if (other != ends_.begin() && EndReaches(std::prev(other)->second, begin)) begin = (--other)->first;
  for (; other != ends_.end() && EndReaches(end, other->first); other = ends_.erase(other)) {
    if (!end.empty() && EndReaches(other->second, end)) end = other->second;
  }
  ends_.emplace(std::move(begin), std::move(end));
}

bool KeySet::Covers(std::string_view key, std::string_view range_end) const {
  const auto next = ends_.upper_bound(key);
  if (next == ends_.begin()) return false;
  const std::string& end = std::prev(next)->second;
  return end.empty() || (key < end && !IsFromKey(range_end) && range_end <= end);
}

}  // namespace regent::api
