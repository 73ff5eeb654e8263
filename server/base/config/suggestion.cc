#include "server/base/config/suggestion.h"

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"

namespace regent::server {
namespace {

// The Damerau-Levenshtein distance, in the variant that edits no letter twice.
size_t EditDistance(std::string_view one, std::string_view other) {
  std::vector<std::vector<size_t>> distance(one.size() + 1, std::vector<size_t>(other.size() + 1));
  for (size_t i = 0; i <= one.size(); ++i) {
    for (size_t j = 0; j <= other.size(); ++j) {
      size_t& best = distance[i][j] = std::max(i, j);
      if (i == 0 || j == 0) continue;
      best = std::min({distance[i - 1][j] + 1, distance[i][j - 1] + 1,
                       distance[i - 1][j - 1] + (one[i - 1] == other[j - 1] ? 0 : 1)});
      if (i > 1 && j > 1 && one[i - 1] == other[j - 2] && one[i - 2] == other[j - 1])
        best = std::min(best, distance[i - 2][j - 2] + 1);
    }
  }
  return distance[one.size()][other.size()];
}

// Remembers the closest of the names that it is offered.
class ClosestName {
 public:
  explicit ClosestName(std::string_view word)
      : typed_(absl::AsciiStrToLower(std::string(word.substr(0, kWordBytesMax)))),
        limit_(word.size() > kWordBytesMax      ? 0
               : word.size() <= kShortWordBytes ? 2
                                                : 3) {}

  // Only the last word of the name counts.
  void Consider(std::string_view name) {
    const std::string_view last = name.substr(name.rfind(' ') + 1);
    size_t distance = EditDistance(typed_, last);
    if (typed_.size() >= kPrefixBytesMin && last.starts_with(typed_)) distance = std::min<size_t>(distance, 1);
    if (distance >= limit_) return;
    limit_ = distance;
    closest_ = name;
  }
  void AllowOnlyOneEdit() { limit_ = std::min<size_t>(limit_, 2); }
  std::string_view closest() const { return closest_; }

 private:
  static constexpr size_t kWordBytesMax = 64, kShortWordBytes = 4, kPrefixBytesMin = 3;

  const std::string typed_;
  size_t limit_;  // the distance must be below it
  std::string_view closest_;
};

}  // namespace

std::string_view SuggestCommand(std::string_view word, const std::vector<SubCommand>& commands) {
  ClosestName search(word);
  for (const SubCommand& command : commands) search.Consider(command.name);
  search.AllowOnlyOneEdit();
  for (const SubCommand& command : commands) {
    for (const SubCommand& part : command.parts) search.Consider(part.name);
  }
  return search.closest();
}

std::string SuggestFlag(std::string_view name, std::string_view help) {
  ClosestName search(name);
  for (size_t dashes = help.find("--"); dashes != std::string_view::npos; dashes = help.find("--")) {
    help.remove_prefix(dashes + 2);
    const std::string_view flag = help.substr(0, help.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-"));
    if (!flag.empty() && flag != name) search.Consider(flag);
  }
  return search.closest().empty() ? "" : "; did you mean --" + std::string(search.closest()) + "?";
}

}  // namespace regent::server
