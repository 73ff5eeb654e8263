// Keeps the newest lines of the server's log in memory, so that `regent report` can put them into a bug report wherever
// the log is written. When the lines exceed `bytes_max`, the oldest are dropped. Threads: any.
#pragma once

#include <deque>
#include <string>
#include <utility>
#include "server/base/runtime/mutex.h"

namespace regent::server {

class RecentLines {
 public:
  explicit RecentLines(size_t bytes_max) : bytes_max_(bytes_max) {}

  // `line` ends with a newline.
  void Add(std::string line) {
    line.shrink_to_fit();
    const MutexLock lock(mutex_);
    bytes_ += lines_.emplace_back(std::move(line)).size();
    for (; bytes_ > bytes_max_; lines_.pop_front()) bytes_ -= lines_.front().size();
  }

  // Returns the kept lines, oldest first.
  std::string Text() const {
    std::string text;
    const MutexLock lock(mutex_);
    for (const std::string& line : lines_) text += line;
    return text;
  }

 private:
  const size_t bytes_max_;
  mutable Mutex mutex_;
  std::deque<std::string> lines_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace regent::server
