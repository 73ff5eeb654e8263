// A bounded queue for passing items of one type to a loop: many threads add items, the loop takes all of them at once.
// This needs one posted task per batch instead of one per item, and no allocation per item.
#pragma once

#include <utility>
#include <vector>

#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"

namespace regent::server {

template <typename T>
class Mailbox {
 public:
  enum class Put : uint8_t { kFirst, kMore, kFull, kClosed };

  explicit Mailbox(size_t items_max) : items_max_(items_max) {}

  // kFirst: the mailbox was empty, so the caller must post the task that takes the items. kFull, kClosed: `item` is
  // kept.
  Put Add(T& item) {
    MutexLock lock(mutex_);
    if (closed_) return Put::kClosed;
    if (items_.size() >= items_max_) return Put::kFull;
    items_.push_back(std::move(item));
    return items_.size() == 1 ? Put::kFirst : Put::kMore;
  }

  // Moves all items into `into`, in the order added. The mailbox reuses the memory of `into`.
  void Take(std::vector<T>& into) {
    into.clear();
    MutexLock lock(mutex_);
    into.swap(items_);
  }

  // Like Take, but behind the items that `into` has.
  void TakeMore(std::vector<T>& into) {
    MutexLock lock(mutex_);
    if (into.empty()) return into.swap(items_);
    for (T& item : items_) into.push_back(std::move(item));
    items_.clear();
  }

  // Removes and returns the items that `selects` returns true for. If none is left, the next Add returns kFirst again.
  template <typename Select>
  std::vector<T> TakeIf(Select selects) {
    std::vector<T> taken;
    MutexLock lock(mutex_);
    std::erase_if(items_, [&](T& item) {
      if (!selects(item)) return false;
      taken.push_back(std::move(item));
      return true;
    });
    return taken;
  }

  // Refuses all further items.
  void Close() {
    MutexLock lock(mutex_);
    closed_ = true;
  }

 private:
  const size_t items_max_;
  Mutex mutex_;
  std::vector<T> items_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace regent::server
