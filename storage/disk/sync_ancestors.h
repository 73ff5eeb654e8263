// Makes a directory survive a power failure. A new directory is durable only after an fsync of its parent, and its
// creator (an earlier process, systemd or an operator) may not have done that. Synced files in the directory could then
// vanish with it.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

#include "absl/status/status.h"
#include "storage/disk/files.h"

namespace regent::storage {

// Syncs `folder` and every directory above it. Skips directories that are missing, unreadable or read-only. Returns any
// other failure.
[[nodiscard]] inline absl::Status SyncAncestors(Files& files, const std::string& folder) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::weakly_canonical(std::filesystem::absolute(folder, error), error);
  for (;; path = path.parent_path()) {
    if (absl::Status synced = files.SyncFolder(path.string()); absl::IsInternal(synced)) return synced;
    if (!path.has_relative_path()) return absl::OkStatus();
  }
}

}  // namespace regent::storage
