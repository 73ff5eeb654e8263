// Formats the plan that `regent archive undo` shows before it brings deleted keys back from a backup. The plan tells
// the operator how many keys would be created, are already equal, differ, or are skipped, and lists examples with the
// reasons. undo_rules.h makes these decisions; this file only counts and describes them.
//
// The classes do no I/O, and their memory does not grow with the number of keys.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "server/features/undo/undo_messages.h"
#include "server/features/undo/undo_rules.h"

namespace regent::server {

// Counts keys, and remembers the first kShownMax of them as examples for the operator.
class KeySample {
 public:
  static constexpr uint64_t kShownMax = 20;

  // `detail` is an optional explanation, which is shown after the key.
  void Add(std::string_view key, std::string_view detail = "");
  uint64_t count() const { return count_; }
  // A paragraph with `heading`, the count and the examples; empty if no key was added.
  std::string Text(std::string_view heading) const;

 private:
  uint64_t count_ = 0;
  std::string lines_;
};

// Add every key with its decision, and then print Text.
class UndoPlan {
 public:
  // The limit for the rows of the table. Further groups of keys share the row "(others)".
  static constexpr size_t kGroupsMax = 100;

  explicit UndoPlan(UndoScope scope) : scope_(std::move(scope)) {}

  // REQUIRES: the key belongs to `scope`, the namespace or the prefix that is being brought back.
  void Add(std::string_view key, const UndoDecision& decision);
  bool empty() const { return groups_.empty(); }
  // A table of counts, with a row for each Kubernetes resource or, for other keys, for each first folder after the
  // prefix. Examples of the keys follow the table.
  std::string Text() const;

 private:
  const UndoScope scope_;
  std::map<std::string, std::array<uint64_t, 4>> groups_;  // for each row, the counts CREATE, EQUAL, DIFFER and SKIP
  std::map<UndoFate, KeySample> samples_;
  KeySample warned_;                       // keys to create that have a warning
  uint64_t replaceable_ = 0, hidden_ = 0;  // keys to create with UndoDecision::is_replaceable, and with is_hidden
};

}  // namespace regent::server
