// Reserves disk space for the case that the disk is full. Compaction and deletes need a little space to free much more;
// releasing the reserve lets them continue. A small part of the reserve is kept for the next start, because opening the
// store and writing the first entry of a term need space, too.
//
// The two parts are the files `path` and `path`-start. Each is released whole, because btrfs frees nothing when a file is
// shortened.
//
// Owner: the code that starts the node, then the log loop.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "storage/disk/files.h"
#include "storage/disk/layout.h"

namespace regent::storage {

class ReserveFile {
 public:
  struct Sizes {
    uint64_t bytes = 0;
    uint64_t for_start_bytes = 0;  // the part that is kept for a start
  };

  // The folder of `path` must exist.
  ReserveFile(Files& files, std::string path, Sizes sizes) : files_(files), path_(std::move(path)), sizes_(sizes) {}

  // Reserves the space if it is not reserved yet. Called at the start, and periodically after the reserve was released.
  // ResourceExhausted if the disk is too full; the node can still start. It then reserves only the part for a start, if
  // that fits, and leaves the remaining space to others. Aborted if a sync has failed: the node must stop.
  [[nodiscard]] absl::Status Hold();

  // Releases the reserve except for the part for a start. False if nothing could be released.
  bool GiveUp();

  // Releases the part for a start, too.
  [[nodiscard]] absl::Status GiveUpForStart();

  bool held() const { return held_; }
  // Whether the reserve is missing because the disk is or was full, and not because of another error.
  bool space_is_low() const { return space_is_low_; }

 private:
  std::string start_path() const { return path_ + layout::kReserveForStartSuffix; }
  absl::StatusOr<uint64_t> MissingBytes(const std::string& path, uint64_t bytes);
  absl::Status Take(const std::string& path, uint64_t bytes);
  absl::Status Release(const std::string& path);

  Files& files_;
  const std::string path_;
  const Sizes sizes_;
  bool held_ = false;
  bool space_is_low_ = false;
};

}  // namespace regent::storage
