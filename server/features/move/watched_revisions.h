// Turns the responses of a watch of all keys into whole revisions. Threads: one at a time.
//
// Events of the store's own revision are dropped here. A watch starts there unless SourceVersion::KeepsCompactedDeletes.
#pragma once

#include "server/features/move/source_wire.h"

namespace regent::server {

class WatchedRevisions {
 public:
  enum class Of : uint8_t { kEtcd, kKine };  // see kine_keys.h
  static constexpr size_t kTakenBytes = 16 << 20;

  explicit WatchedRevisions(int64_t revision, Of source = Of::kEtcd)
      : start_(revision), source_(source), whole_{.after = revision, .through = revision} {}

  // OutOfRange: revisions are compacted or missing, so only a snapshot helps. Unavailable: the watch has ended otherwise.
  absl::Status Add(std::string_view response);

  // About the whole revisions:
  bool empty() const { return whole_.through == whole_.after; }
  size_t bytes() const { return bytes_; }
  // Up to the revision that exceeds kTakenBytes. One response can have far more than a command may.
  storage::SourceRevisions Take();

 private:
  absl::Status AddOfEtcd(storage::SourceChange change);
  absl::Status AddOfKine(storage::SourceChange change);
  void EndRevision();

  const int64_t start_;
  const Of source_;
  storage::SourceRevisions whole_;
  size_t bytes_ = 0;
  std::vector<storage::SourceChange> open_;  // of the next revision
};

}  // namespace regent::server
