// An RAII handle for memory accounting. It adds a number of bytes to a shared atomic sum, and subtracts them again when
// it is destroyed, so that no error path can leave them counted. The memory budgets for clients and responses build on
// it.
//
// Threads: one owner at a time. The sum must outlive the object.
#pragma once

#include <atomic>
#include <cstddef>
#include <utility>

namespace regent::server {

class CountedBytes {
 public:
  CountedBytes() = default;
  CountedBytes(std::atomic<size_t>& sum, size_t bytes) : sum_(&sum) { Set(bytes); }
  CountedBytes(CountedBytes&& other) noexcept : sum_(other.sum_), bytes_(std::exchange(other.bytes_, 0)) {}
  CountedBytes& operator=(CountedBytes&& other) noexcept {
    std::swap(sum_, other.sum_);
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  ~CountedBytes() { Set(0); }

  // Changes this object's part of the sum to `bytes`. REQUIRES: the object has a sum, unlike a default-constructed one.
  void Set(size_t bytes) {
    if (bytes != bytes_) sum_->fetch_add(bytes - std::exchange(bytes_, bytes), std::memory_order_relaxed);
  }
  size_t bytes() const { return bytes_; }

 private:
  std::atomic<size_t>* sum_ = nullptr;
  size_t bytes_ = 0;
};

}  // namespace regent::server
