// Tells whether files have changed, without reading them.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <string>
#include <vector>

namespace regent::server {

// Changes whenever the file is written or replaced, except twice within a few milliseconds. All zero: it is missing.
struct FileState {
  uint64_t device = 0, inode = 0;
  int64_t size_bytes = 0, changed_nanoseconds = 0;
  bool operator==(const FileState&) const = default;
};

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
