// A log file with rotation by size.
//
//   server.log                              the current file
//   server-2026-01-02T15-04-05.678.log      rotated at that time; compressed files also end in .gz
//
// Old files are compressed and deleted on a separate thread, so logging never waits for that.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "absl/status/statusor.h"
#include "server/base/runtime/mutex.h"

namespace regent::server {

class LogFile {
 public:
  struct Rotation {
    uint64_t bytes_max = 100 << 20;  // a line that would exceed this size starts a new file
    int64_t days_max = 0;            // delete rotated files that are older; 0: keep them
    int64_t files_max = 0;           // number of rotated files to keep; 0: all
    bool local_time = false;         // use local time in file names instead of UTC
    bool compress = false;
  };

  // Opens the file for appending and creates it if necessary. Errors look like "open PATH: no such file or directory".
  static absl::StatusOr<std::unique_ptr<LogFile>> Open(const std::string& path, std::optional<Rotation> rotation);

  ~LogFile();  // waits until compression has finished
  LogFile(const LogFile&) = delete;
  LogFile& operator=(const LogFile&) = delete;

  // Writes one complete line. May be called from any thread. False: the line is lost.
  bool Write(std::string_view line);

 private:
  LogFile(std::string path, std::optional<Rotation> rotation) : path_(std::move(path)), rotation_(rotation) {}

  absl::Status Reopen(int flags) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void MoveAway() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void StartTidying() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Tidy() const;
  std::string NameAt(std::chrono::system_clock::time_point time) const;

  const std::string path_;
  const std::optional<Rotation> rotation_;
  Mutex mutex_;
  int fd_ ABSL_GUARDED_BY(mutex_) = -1;
  uint64_t size_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::thread tidying_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
