// Lets `regent restore` read a backup however it is packed. A *container* is a directory, a zip or tar archive, or a
// file that gzip has compressed. These functions read a container from front to back and never change it, and they hold
// no whole file in memory.
//
// Errors: DataLoss if an archive is truncated or damaged; InvalidArgument if it is encrypted, uses an unsupported
// compression, or has more than kContainedFilesMax files. The messages call the container "it", so the caller must add
// its name.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr uint64_t kContainedFilesMax = 10'000'000;

// Reads the next bytes of a file into the buffer. Returns their number, which is below the buffer's size only at the
// end of the file.
using ReadPiece = absl::FunctionRef<absl::StatusOr<size_t>(std::span<char>)>;

struct ContainedFile {
  std::string name;        // relative and without "..", whatever the archive says
  bool is_regular = true;  // false for a link that is not followed, a device or a socket: do not read it
  uint64_t bytes = 0;      // as the archive claims; 0 if unknown
  ReadPiece read;          // valid only during the visit
};
using VisitFile = absl::FunctionRef<absl::Status(const ContainedFile&)>;

// Visits all files except the metadata that macOS adds, always in the same order.
absl::Status ForEachContainedFile(const std::string& container, VisitFile visit);

// Copies the files for whose names `wanted` returns true into the new directory `target`. Creates only directories and
// regular files. ResourceExhausted: less than 64 MiB of disk space would remain free.
absl::Status Unpack(const std::string& container, absl::FunctionRef<bool(const std::string&)> wanted,
                    const std::string& target);

// Both return the *head* of a file: up to 512 bytes from its beginning, which show its format.
absl::StatusOr<std::string> ReadHead(ReadPiece read);
absl::StatusOr<std::string> ReadHeadOfFile(const std::string& path);

// Whether a file with this head is a tar, zip or gzip file. Also true for xz, zstd, 7-Zip and bzip2, which are
// recognised but not supported.
bool IsArchive(std::string_view head);

}  // namespace regent::server
