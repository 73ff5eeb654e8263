// Blocking calls on files, for callers that choose their advice by the system's error. After false, errno has the cause.
#pragma once

#include <string>
#include <string_view>

namespace regent::server {

// Appends `count` bytes, or fewer at the end of the file.
[[nodiscard]] bool AppendFromFile(int fd, size_t count, std::string& bytes);
[[nodiscard]] bool WriteToFile(int fd, std::string_view bytes);
// Also true if the file system cannot sync directories, as with some network shares.
[[nodiscard]] bool SyncDirectoryAt(const std::string& path);

// 16 hexadecimal digits for a name that no other machine chooses.
std::string UniqueSuffix();

}  // namespace regent::server
