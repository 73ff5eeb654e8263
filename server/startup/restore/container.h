// Reads the files of a *container*: a directory, a zip or tar archive, or a file that gzip has compressed. A container is
// read from front to back and never changed, and no file is held in memory.
//
// Errors: DataLoss if an archive is cut or damaged; InvalidArgument if it is encrypted, has another compression, or has more
// than kContainedFilesMax files. Messages call the container "it".
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr uint64_t kContainedFilesMax = 10'000'000;

// Returns the number of bytes, which is below the buffer's size only at the end of the file.
using ReadPiece = absl::FunctionRef<absl::StatusOr<size_t>(std::span<char>)>;

struct ContainedFile {
  std::string name;        // relative and without "..", whatever the archive says
  bool is_regular = true;  // false for a link that is not followed, a device or a socket: do not read it
  uint64_t bytes = 0;      // as the archive claims; 0 if unknown
  ReadPiece read;
};
using VisitFile = absl::FunctionRef<absl::Status(const ContainedFile&)>;

// Visits all files except the metadata that macOS adds, always in the same order.
absl::Status ForEachContainedFile(const std::string& container, VisitFile visit);

// Copies the files whose names are `wanted` into the new directory `target`. It creates only directories and regular files.
// ResourceExhausted: less than 64 MiB would remain free.
absl::Status Unpack(const std::string& container, absl::FunctionRef<bool(const std::string&)> wanted,
                    const std::string& target);

// The first bytes of a file, which show its format.
absl::StatusOr<std::string> ReadHead(ReadPiece read);
absl::StatusOr<std::string> ReadHeadOfFile(const std::string& path);

// True also for the compressions that are not supported.
bool IsArchive(std::string_view head);

}  // namespace regent::server
