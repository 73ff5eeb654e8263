// What the versions of etcd can do.
#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <string_view>

namespace regent::server {

struct SourceVersion {
  std::array<int, 3> numbers{};

  // From "3.5.21". What is no number counts as 0.
  static SourceVersion Of(std::string_view text) {
    SourceVersion version;
    for (int& number : version.numbers) {
      std::from_chars(text.data(), text.data() + text.size(), number);
      text.remove_prefix(text.find('.') == std::string_view::npos ? text.size() : text.find('.') + 1);
    }
    return version;
  }

  // In earlier ones, an alarm can keep a member from restarting.
  bool CanBeFenced() const { return HasFix(23, 5) && numbers < std::array{3, 8, 0}; }
  // In earlier ones, a progress notification can overtake events.
  bool HasOrderedProgress() const { return HasFix(31, 13); }
  // Earlier ones drop the deletes at the compacted revision, without telling a watch that starts there.
  bool KeepsCompactedDeletes() const { return HasFix(34, 16); }
  // In earlier ones, a new alarm switches off the permissions for writes and for changes of users, until the member restarts.
  bool ChecksPermissionsWhenFenced() const { return numbers > std::array{3, 5, 33}; }
  // In earlier ones, the first alarm NOSPACE replaces the fence, and the end of the last one removes it.
  bool KeepsFenceWhenFull() const { return numbers >= std::array{3, 6, 0}; }
  bool HasAuthStatus() const { return numbers >= std::array{3, 5, 0}; }

  bool HasFix(int in_3_4, int in_3_5) const {
    return numbers >= (numbers[1] == 4 ? std::array{3, 4, in_3_4} : std::array{3, 5, in_3_5});
  }
  auto operator<=>(const SourceVersion&) const = default;
};

}  // namespace regent::server
