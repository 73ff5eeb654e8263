// Makes a folder survive a power failure, whoever has created it: an earlier process, systemd or an operator.
#pragma once

#include <filesystem>
#include <string>
#include <system_error>

#include "storage/disk/files.h"

namespace regent::storage {

// Syncs the folder and all that contain it. Those that are missing, unreadable or read-only are skipped.
inline void SyncAncestors(Files& files, const std::string& folder) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::weakly_canonical(std::filesystem::absolute(folder, error), error);
  for (; path.has_relative_path(); path = path.parent_path()) files.SyncFolder(path.string()).IgnoreError();
  files.SyncFolder("/").IgnoreError();
}

}  // namespace regent::storage
