// Detects that files have changed, by stat and without reading them. The server uses this to notice renewed
// certificates: it keeps the result of FileStates, and compares it with a later one.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <string>
#include <vector>

namespace regent::server {

// The state differs after each write or replacement of the file, unless two changes happen within a few milliseconds.
// All fields are zero if the file is missing.
struct FileState {
  uint64_t device = 0, inode = 0;
  int64_t size_bytes = 0, changed_nanoseconds = 0;
  bool operator==(const FileState&) const = default;
};

// Returns one state for each path, in the same order.
inline std::vector<FileState> FileStates(const std::vector<std::string>& paths) {
  std::vector<FileState> states;
  for (const std::string& path : paths) {
    FileState& state = states.emplace_back();
    struct stat facts {};
    if (path.empty() || stat(path.c_str(), &facts) != 0) continue;
    state = {.device = facts.st_dev,
             .inode = facts.st_ino,
             .size_bytes = facts.st_size,
             .changed_nanoseconds = facts.st_ctim.tv_sec * 1'000'000'000 + facts.st_ctim.tv_nsec};
  }
  return states;
}

}  // namespace regent::server
