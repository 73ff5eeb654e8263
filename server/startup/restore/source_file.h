// Finds the database or backup within the path that an operator gives to `regent restore`. The path may be the data
// itself, or a *container*: a directory or an archive file, which may hold further archives (container.h).
//
// An archive is read twice: first to choose the data (source_choice.h), and then to unpack only the files of that data.
// The files of a directory are used where they are.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/startup/restore/source_choice.h"

namespace regent::server {

// The data that LocateSource has found.
struct RestoreSource {
  SourceKind kind = SourceKind::kSnapshot;  // never kArchive. A file of no known format counts as a snapshot
  std::string path;                         // where to read; for kMicroK8s, the container, which is not unpacked
  std::string inner;                        // the data's path within the innermost container
  std::string shown;                        // for messages, such as "backup.zip/db/state.db"
  std::vector<std::string> warnings;
};

// `scratch` is an empty directory for unpacked files, which the caller removes. Errors name the container.
absl::StatusOr<RestoreSource> LocateSource(const std::string& path, const std::string& scratch);

}  // namespace regent::server
