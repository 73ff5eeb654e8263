// Counts the keys of an undo, and describes them for the operator. It is pure, and its size does not grow with the keys.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "server/features/undo/undo_messages.h"
#include "server/features/undo/undo_rules.h"

namespace regent::server {

std::string KeyCountText(uint64_t count);  // "1 key"

// A number of keys, and the first few of them.
class KeySample {
 public:
  static constexpr uint64_t kShownMax = 20;

  void Add(std::string_view key, std::string_view detail = "");
  uint64_t count() const { return count_; }
  std::string Text(std::string_view heading) const;  // a paragraph; empty if there are no keys

 private:
  uint64_t count_ = 0;
  std::string lines_;
};

class UndoPlan {
 public:
  static constexpr size_t kGroupsMax = 100;

  explicit UndoPlan(UndoScope scope) : scope_(std::move(scope)) {}

  // REQUIRES: the scope contains the key.
  void Add(std::string_view key, const UndoDecision& decision);
  bool empty() const { return groups_.empty(); }
  // A table by Kubernetes' resource, or else by the first folder after the prefix. Samples of the keys follow.
  std::string Text() const;

 private:
  const UndoScope scope_;
  std::map<std::string, std::array<uint64_t, 4>> groups_;  // counts by column
  std::map<UndoFate, KeySample> samples_;
  KeySample warned_;
  uint64_t replaceable_ = 0, hidden_ = 0;
};

}  // namespace regent::server
