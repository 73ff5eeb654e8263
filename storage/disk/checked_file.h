// Small text files that are replaced as a whole. The last line holds a checksum:
//
//   checksum := "checksum " 8 hex digits "\n"        the CRC-32C of all lines before it
//
// A file is replaced atomically: write a temporary file, sync it, rename it, sync the directory.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "storage/disk/files.h"

namespace regent::storage {

// `lines` ends with a line break. Durable on return. Uses the name with ".new" for the temporary file.
[[nodiscard]] absl::Status ReplaceCheckedFile(Files& files, const std::string& folder, const std::string& name,
                                              const std::string& lines);

// The lines before the checksum; nullopt if the file does not exist. What it returns is durable. DataLoss: the checksum
// does not match.
absl::StatusOr<std::optional<std::string>> ReadCheckedFile(Files& files, const std::string& folder,
                                                           const std::string& name);

// The same without a sync, for a caller that does not depend on the durability of what it reads.
absl::StatusOr<std::optional<std::string>> PeekCheckedFile(Files& files, const std::string& folder,
                                                           const std::string& name);

}  // namespace regent::storage
