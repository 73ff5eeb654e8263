#include "server/base/runtime/log_output.h"

#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <deque>
#include <optional>
#include <utility>

#include "server/base/runtime/clock.h"
#include "server/base/runtime/mutex.h"

namespace regent::server {

namespace {

constexpr size_t kLastLinesBytes = 16 << 10;  // what a slow output still gets at the end

}  // namespace

struct LogOutput::Queue {
  enum class Goal : uint8_t { kWritten, kEnded };

  void Run(Target target);
  void DropOldest(size_t bytes_kept) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  bool IsWritten() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) { return lines.empty() && !busy_since.has_value(); }
  // False: the wait has ended because the output is too slow.
  bool AwaitWhileWorking(Goal goal) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

  Mutex mutex;
  Condition added;    // also when `is_closed` is set
  Condition written;  // also when `has_ended` is set
  std::deque<std::string> lines ABSL_GUARDED_BY(mutex);
  size_t bytes ABSL_GUARDED_BY(mutex) = 0;
  uint64_t dropped ABSL_GUARDED_BY(mutex) = 0;
  std::optional<MonotonicTime> busy_since ABSL_GUARDED_BY(mutex);  // the thread is in a call of the target
  bool is_closed ABSL_GUARDED_BY(mutex) = false;
  bool has_ended ABSL_GUARDED_BY(mutex) = false;
};

void LogOutput::Queue::Run(Target target) {
  uint64_t reported = 0;  // of `dropped`
  mutex.Lock();
  while (true) {
    while (lines.empty() && !is_closed) added.Wait(mutex);
    busy_since = SteadyNow();
    if (lines.empty()) break;
    const std::string line = std::move(lines.front());
    lines.pop_front();
    bytes -= line.size();
    const uint64_t missing = dropped - reported;
    mutex.Unlock();
    if (missing > 0 && target.write(target.describe_gap(missing))) reported += missing;
    const bool is_written = target.write(line);
    mutex.Lock();
    if (!is_written) ++dropped;
    busy_since.reset();
    written.NotifyAll();
  }
  mutex.Unlock();
  target = {};  // closing a file may block, too
  const MutexLock lock(mutex);
  has_ended = true;
  written.NotifyAll();
}

void LogOutput::Queue::DropOldest(size_t bytes_kept) {
  for (; bytes > bytes_kept && lines.size() > 1; lines.pop_front()) {
    bytes -= lines.front().size();
    ++dropped;
  }
}

// The second half of the time belongs to the last lines, which say why the process ends.
bool LogOutput::Queue::AwaitWhileWorking(Goal goal) {
  const MonotonicTime half = SteadyNow() + kWriteTimeout;
  while (goal == Goal::kEnded ? !has_ended : !IsWritten()) {
    const MonotonicTime now = SteadyNow();
    if (now >= half) DropOldest(kLastLinesBytes);
    const MonotonicTime until = std::min(half + kWriteTimeout, busy_since.value_or(now) + kWriteTimeout);
    if (now >= until) return false;
    written.WaitUntil(mutex, now < half ? std::min(half, until) : until);
  }
  return true;
}

// The thread inherits the mask. It must not take the signals that the main thread waits for, or SIGPIPE.
LogOutput::LogOutput(Target target) : queue_(std::make_shared<Queue>()) {
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &before);
  thread_ = std::thread([queue = queue_, target = std::move(target)]() mutable {
    pthread_setname_np(pthread_self(), "text-log");
    queue->Run(std::move(target));
  });
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

LogOutput::~LogOutput() {
  Queue& queue = *queue_;
  queue.mutex.Lock();
  queue.is_closed = true;
  queue.added.NotifyOne();
  const bool has_ended = queue.AwaitWhileWorking(Queue::Goal::kEnded);
  queue.mutex.Unlock();
  has_ended ? thread_.join() : thread_.detach();
}

void LogOutput::Add(std::string line) {
  line.shrink_to_fit();
  Queue& queue = *queue_;
  const MutexLock lock(queue.mutex);
  queue.bytes += queue.lines.emplace_back(std::move(line)).size();
  queue.DropOldest(kQueueBytesMax);
  queue.added.NotifyOne();
}

void LogOutput::Flush() {
  Queue& queue = *queue_;
  const MutexLock lock(queue.mutex);
  queue.AwaitWhileWorking(Queue::Goal::kWritten);
}

void LogOutput::Drain() {
  Queue& queue = *queue_;
  const MutexLock lock(queue.mutex);
  while (!queue.IsWritten()) queue.written.Wait(queue.mutex);
}

uint64_t LogOutput::dropped() const {
  Queue& queue = *queue_;
  const MutexLock lock(queue.mutex);
  return queue.dropped;
}

bool WriteAll(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = write(descriptor, bytes.data(), bytes.size());
    if (written > 0) {
      bytes.remove_prefix(static_cast<size_t>(written));
    } else if (written < 0 && errno == EAGAIN) {
      pollfd writable{.fd = descriptor, .events = POLLOUT};
      poll(&writable, 1, -1);
    } else if (written == 0 || errno != EINTR) {
      return false;
    }
  }
  return true;
}

}  // namespace regent::server
