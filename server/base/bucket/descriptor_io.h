// Small wrappers around blocking system calls on files. They return false and leave the cause in errno, instead of
// returning a Status, because their callers choose the advice for the operator by the error number.
#pragma once

#include <string>
#include <string_view>

namespace regent::server {

// Reads `count` bytes from `fd`, or fewer at the end of the file, and appends them to `bytes`.
[[nodiscard]] bool AppendFromFile(int fd, size_t count, std::string& bytes);
// Writes all of `bytes`. Does not sync.
[[nodiscard]] bool WriteToFile(int fd, std::string_view bytes);
// Calls fsync on the directory. Also returns true if the file system cannot sync directories, as with some network
// shares.
[[nodiscard]] bool SyncDirectoryAt(const std::string& path);

// Returns 16 random hexadecimal digits, for a file name that no other machine chooses.
std::string UniqueSuffix();

}  // namespace regent::server
