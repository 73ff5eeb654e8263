// A live move (an online migration) copies from a running etcd, the *source*, and must work around the bugs and gaps of
// older releases. SourceVersion parses etcd's version, and tells which behaviour that version has.
//
// Several functions concern the *fence*: the alarm CORRUPT with which Regent stops etcd's writes when it takes over.
#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <string_view>

namespace regent::server {

struct SourceVersion {
  std::array<int, 3> numbers{};  // major, minor, patch

  // Parses a text such as "3.5.21". A part that is not a number counts as 0.
  static SourceVersion Of(std::string_view text) {
    SourceVersion version;
    for (int& number : version.numbers) {
      std::from_chars(text.data(), text.data() + text.size(), number);
      text.remove_prefix(text.contains('.') ? text.find('.') + 1 : text.size());
    }
    return version;
  }

  // Whether a live move supports this version: 3.4 from 3.4.23, or from 3.5.5 up to any 3.7. In older releases, an
  // alarm can keep a member from restarting.
  bool CanBeFenced() const { return HasFix(23, 5) && numbers < std::array{3, 8, 0}; }
  // Whether a watch's progress notification always follows the events that it covers. If not, it can overtake them.
  bool HasOrderedProgress() const { return HasFix(31, 13); }
  // Whether a watch that starts at the compacted revision gets the deletes of that revision. If not, etcd drops them
  // silently.
  bool KeepsCompactedDeletes() const { return HasFix(34, 16); }
  // Whether etcd keeps checking permissions after an alarm. If not, a new alarm switches off the permission checks for
  // writes and for changes of users, until the member restarts.
  bool ChecksPermissionsWhenFenced() const { return numbers > std::array{3, 5, 33}; }
  // Whether the fence survives the alarm NOSPACE. If not, the first alarm NOSPACE replaces the fence, and the end of
  // the last such alarm removes the fence.
  bool KeepsFenceWhenFull() const { return numbers >= std::array{3, 6, 0}; }
  // Whether etcd has the method AuthStatus, which reveals changes of users and roles.
  bool HasAuthStatus() const { return numbers >= std::array{3, 5, 0}; }

  // Whether this version has a fix that was released in 3.4.`in_3_4` and in 3.5.`in_3_5`. All later series have it.
  bool HasFix(int in_3_4, int in_3_5) const {
    return numbers >= (numbers[1] == 4 ? std::array{3, 4, in_3_4} : std::array{3, 5, in_3_5});
  }
  auto operator<=>(const SourceVersion&) const = default;
};

}  // namespace regent::server
