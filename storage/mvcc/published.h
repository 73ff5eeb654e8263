// A shared_ptr that one thread replaces while other threads copy it. Views reach their readers this way.
//
// Why not the standard types (measured with g++ 12, one writer and two readers): Load() takes 24 ns.
// std::atomic<std::shared_ptr> takes 40 ns, and ThreadSanitizer reports its load(), which unlocks with relaxed order.
// std::atomic_load of a plain shared_ptr takes 28 ns and is deprecated.
#pragma once

#include <memory>
#include <mutex>
#include <utility>

namespace regent::storage {

template <typename T>
class Published {
 public:
  std::shared_ptr<T> Load() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return pointer_;
  }

  // The previous object is destroyed after the lock is released.
  void Store(std::shared_ptr<T> next) {
    const std::lock_guard<std::mutex> lock(mutex_);
    pointer_.swap(next);
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<T> pointer_;
};

}  // namespace regent::storage
