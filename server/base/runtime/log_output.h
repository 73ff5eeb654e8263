// Writes the server's log messages to one output, such as stderr or a file, asynchronously. A pipe that is not read, or
// a disk that hangs, must not block the threads that log. So each output has a bounded queue and a thread of its own,
// and only that thread blocks.
//
// A full queue drops its oldest lines, so an output that recovers gets the newest lines. Before those, it gets a line
// that says how many are missing. Lines that the output fails to write count as dropped, too.
//
// Threads: any.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "absl/functional/any_invocable.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

class LogOutput {
 public:
  static constexpr size_t kQueueBytesMax = 1 << 20;
  // An output has stopped working when it takes longer than this for one line.
  static constexpr Duration kWriteTimeout = std::chrono::seconds(1);

  // The actual output. It is used and destroyed on the output's thread.
  struct Target {
    absl::AnyInvocable<bool(std::string_view line)> write;      // may block; false: the line is lost
    std::function<std::string(uint64_t dropped)> describe_gap;  // returns the line that reports dropped lines
  };

  explicit LogOutput(Target target);
  // Waits as Flush does. If the thread is still blocked then, it is detached.
  ~LogOutput();
  LogOutput(const LogOutput&) = delete;
  LogOutput& operator=(const LogOutput&) = delete;

  // `line` ends with a newline. Never waits for the output.
  void Add(std::string line);
  // Waits until the queue is written, but not for an output that has stopped working, and for at most twice
  // kWriteTimeout. After the first half of that time, all but the newest lines are dropped.
  void Flush();
  // Waits until the queue is written, however long that takes.
  void Drain();

  uint64_t dropped() const;  // the number of lines dropped so far

 private:
  struct Queue;

  const std::shared_ptr<Queue> queue_;  // shared with the thread
  std::thread thread_;
};

// Writes all of `bytes`, also to a descriptor in non-blocking mode.
bool WriteAll(int descriptor, std::string_view bytes);

}  // namespace regent::server
