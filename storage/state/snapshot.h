// A snapshot: the files of the store at one applied index. One member creates it with Engine::Checkpoint, another one
// fetches it piece by piece.
//
// A received snapshot has a temporary name until it is complete and synced. Only then it gets the name that a start
// looks for (see data_folder.h).
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/disk/file_check.h"
#include "storage/disk/files.h"
#include "storage/engine/engine.h"

namespace regent::storage {

// The position in the log up to which a store has applied it, and the configuration at that position.
struct SnapshotFacts {
  raft::Index index;
  raft::Term term;
  raft::PlacedConfiguration configuration;
  bool operator==(const SnapshotFacts&) const = default;
};

struct SnapshotFile {
  std::string name;  // in the snapshot's folder
  uint64_t bytes = 0;
  bool operator==(const SnapshotFile&) const = default;
};

inline constexpr size_t kSnapshotFilesMax = 100'000;

// DataLoss if the store has not applied any entry, or has no configuration.
absl::StatusOr<SnapshotFacts> ReadSnapshotFacts(const Engine& engine);

// Copies the store into a new folder while writes continue. Errors: those of ReadSnapshotFacts and Engine::Checkpoint.
absl::StatusOr<SnapshotFacts> MakeSnapshot(Engine& engine, const std::string& folder);

// Lists the files in the folder, sorted by name.
absl::StatusOr<std::vector<SnapshotFile>> ListSnapshotFiles(Files& files, const std::string& folder);

// Removes a folder that contains only files. Returns OK if it does not exist.
[[nodiscard]] absl::Status RemoveFolder(Files& files, const std::string& folder);

// Reads up to `bytes_max` of a file from `offset` on; fewer only at its end.
absl::StatusOr<std::string> ReadSnapshotPiece(Files& files, const std::string& path, uint64_t offset, size_t bytes_max);

// Identifies a snapshot: the member that offers it, and the number of the offer.
struct SnapshotSource {
  uint64_t member = 0;
  uint64_t number = 0;
  bool operator==(const SnapshotSource&) const = default;
};

// An interrupted transfer can resume for this long. Then both sides delete their files.
inline constexpr std::chrono::minutes kSnapshotResumesWithin{5};

// The source of the incomplete snapshot in this folder. nullopt: there is nothing to resume.
std::optional<SnapshotSource> FindIncompleteSnapshot(Files& files, const std::string& folder);

// Writes the pieces of a received snapshot, which arrive in order. Owner: one background job at a time.
class SnapshotWriter {
 public:
  // Starts with an empty folder and removes the remains of earlier attempts. InvalidArgument if `list` is not a valid
  // list of snapshot files; ResourceExhausted if the disk has too little free space for all files.
  //
  // With a `source`, the folder has an empty file "from-MEMBER-NUMBER" until it is complete. An attempt with the same source
  // continues after the bytes that are certainly durable, so a crash costs at most 2 MiB.
  static absl::StatusOr<std::unique_ptr<SnapshotWriter>> Begin(Files& files, std::string folder,
                                                               std::vector<SnapshotFile> list,
                                                               std::optional<SnapshotSource> source = std::nullopt);

  // The position of the next expected piece: a file of the list and an offset in it.
  size_t file() const { return file_; }
  uint64_t offset() const { return offset_; }
  bool complete() const { return file_ == list_.size(); }
  const FileCrcs& written() const { return written_; }  // the files that this object has written from start to end

  // Writes the next bytes, which must not extend beyond the end of the current file. Syncs each file when it is
  // complete.
  [[nodiscard]] absl::Status Write(std::string_view bytes);

 private:
  SnapshotWriter(Files& files, std::string folder, std::vector<SnapshotFile> list)
      : files_(files), folder_(std::move(folder)), list_(std::move(list)) {}
  absl::Status Resume();
  absl::Status OpenNext();
  std::string PathOf(size_t file) const { return folder_ + "/" + list_[file].name; }

  Files& files_;
  const std::string folder_;
  const std::vector<SnapshotFile> list_;
  std::string marker_;  // the path of the file that names the source; empty: none
  size_t file_ = 0;
  uint64_t offset_ = 0;
  std::unique_ptr<File> open_;
  std::optional<uint32_t> crc_;  // of the open file; nullopt: it was resumed
  FileCrcs written_;
};

}  // namespace regent::storage
