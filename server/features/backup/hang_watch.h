// Notices that a disk does not respond to the thread that uses it.
//
// Threads: one thread calls Begin, Progress and End. `on_hang` runs on a thread of this object.
#pragma once

#include <cstdint>
#include <functional>

#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/pool.h"

namespace regent::server {

class HangWatch {
 public:
  // `on_hang` is called between Begin and End, when there was no Progress for `patience`, and again after each further
  // `patience`.
  HangWatch(Duration patience, std::function<void()> on_hang);

  void Begin();
  // Returns false if on_hang was called since Begin, or is about to be called.
  bool Progress();
  // The same. Waits until on_hang has returned, so that it does not disturb what comes next.
  bool End();

 private:
  void Check(uint64_t attempt);

  const Duration patience_;
  const std::function<void()> on_hang_;
  Mutex mutex_;
  uint64_t attempt_ ABSL_GUARDED_BY(mutex_) = 0;  // counts the calls of Begin and End
  MonotonicTime progress_ ABSL_GUARDED_BY(mutex_);
  bool hung_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_calling_ ABSL_GUARDED_BY(mutex_) = false;
  Condition called_;  // is_calling_ has become false
  Pool thread_;       // last, because its tasks use all other members
};

}  // namespace regent::server
