// Finds the data in the file or directory that `regent restore` is given. A container (container.h) is read twice: first to
// choose the data (source_choice.h), then to unpack only its files. The files of a directory are used where they are.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/startup/restore/source_choice.h"

namespace regent::server {

struct RestoreSource {
  SourceKind kind = SourceKind::kSnapshot;  // never kArchive. A file of no known format counts as a snapshot
  std::string path;                         // where to read; for kMicroK8s, the container, which is not unpacked
  std::string inner;                        // the name in the innermost container
  std::string shown;                        // for messages, such as "backup.zip/db/state.db"
  std::vector<std::string> warnings;
};

// `scratch`: an empty directory for unpacked files, which the caller removes. Errors name the container.
absl::StatusOr<RestoreSource> LocateSource(const std::string& path, const std::string& scratch);

}  // namespace regent::server
