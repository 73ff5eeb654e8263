// The output of the log: lines in one of the formats of log_line.h, written to stderr, stdout or files. Code logs
// through glog and json_log.h. This sink is glog's only output.
//
// Logging never waits for an output (log_output.h). When the process ends, outputs that work get the remaining lines: in the
// destructor, at std::quick_exit, after a failed CHECK and at std::terminate. Before any other end, call Flush.
#pragma once

#include <glog/logging.h>

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/runtime/log_file.h"
#include "server/base/runtime/log_line.h"
#include "server/base/runtime/log_output.h"
#include "server/base/runtime/mutex.h"

namespace regent::server {

// Keeps the newest lines of the server's log in memory, so that `regent report` can put them into a bug report wherever
// the log is written. When the lines exceed `bytes_max`, the oldest are dropped. Threads: any.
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

// Created once by main, before anything is logged, and kept until the process ends.
class ServerLog final : public google::LogSink {
 public:
  struct Options {
    std::string level = "info";       // debug, info, warn, error, dpanic, panic, fatal; lower levels are dropped
    std::optional<LogFormat> format;  // nullopt: kTerminal or kColoredTerminal on a terminal, otherwise kJson
    std::vector<std::string> outputs = {"default"};  // default, stderr, systemd/journal: all stderr; stdout; files
    std::optional<LogFile::Rotation> rotation;       // for files
    bool waits = false;  // for commands, which print to the same streams: each line is written before LOG returns
  };

  // The error names the file that cannot be opened.
  static absl::StatusOr<std::unique_ptr<ServerLog>> Open(const Options& options);

  ~ServerLog() override;
  ServerLog(const ServerLog&) = delete;
  ServerLog& operator=(const ServerLog&) = delete;

  void send(google::LogSeverity severity, const char* full_filename, const char* base_filename, int line,
            const google::LogMessageTime& time, const char* message, size_t message_length) override;

  // Writes a line of plain text to the outputs in a terminal format, if they show the level info. For hints to people;
  // programs read the log lines. May be called from any thread.
  void ShowHint(const std::string& text) const;

  // Both refer to the log of this process, if it has one. May be called from any thread.
  static void Flush();             // as LogOutput::Flush
  static uint64_t DroppedLines();  // of all outputs together

  // The last 256 KiB of the log as JSON lines, whatever the outputs are. May be called from any thread.
  std::string RecentText() const { return recent_.Text(); }

 private:
  struct Output {
    std::unique_ptr<LogOutput> queue;
    LogFormat format;
  };

  ServerLog(const Options& options, std::vector<Output> outputs);

  const google::LogSeverity least_;
  const bool waits_;
  RecentLines recent_{256 << 10};
  const std::vector<Output> outputs_;  // empty if /dev/null is among them
};

}  // namespace regent::server
