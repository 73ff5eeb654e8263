// Makes a folder survive a power failure, whoever has created it: an earlier process, systemd or an operator.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

#include "absl/status/status.h"
#include "storage/disk/files.h"

namespace regent::storage {

// Syncs the folder and all that contain it. Those that are missing, unreadable or read-only are skipped. Any other
// failure is returned.
[[nodiscard]] inline absl::Status SyncAncestors(Files& files, const std::string& folder) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::weakly_canonical(std::filesystem::absolute(folder, error), error);
  for (;; path = path.parent_path()) {
    if (absl::Status synced = files.SyncFolder(path.string()); absl::IsInternal(synced)) return synced;
    if (!path.has_relative_path()) return absl::OkStatus();
  }
}

}  // namespace regent::storage
