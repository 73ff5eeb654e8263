// During a live move (an online migration), the leader copies the changes of the old etcd or kine through a watch of
// all keys. The store must apply each revision atomically, but a watch response may contain many revisions, or only a
// fragment of one. This class reassembles the responses into whole revisions, and detects gaps. Call Add for each
// response, and Take while the result is not empty.
//
// Some versions of etcd silently lose deletes if a watch starts at the compacted revision
// (SourceVersion::KeepsCompactedDeletes). With those, the caller starts the watch one revision early, at the newest
// revision that the store already has. This class drops the events of that revision.
//
// Threads: one at a time.
#pragma once

#include "server/features/move/source_wire.h"

namespace regent::server {

class WatchedRevisions {
 public:
  enum class Of : uint8_t { kEtcd, kKine };  // the kind of server; kine_keys.h describes how kine differs
  static constexpr size_t kTakenBytes = 16 << 20;

  // `revision`: the newest revision that the store already has.
  explicit WatchedRevisions(int64_t revision, Of source = Of::kEtcd)
      : start_(revision), source_(source), whole_{.after = revision, .through = revision} {}

  // Adds an encoded WatchResponse. OutOfRange: revisions are compacted or missing, so only a full copy helps.
  // Unavailable: the watch was cancelled for another reason. DataLoss: the response is malformed.
  absl::Status Add(std::string_view response);

  // These two describe the whole revisions that wait for Take:
  bool empty() const { return whole_.through == whole_.after; }
  size_t bytes() const { return bytes_; }
  // Removes and returns the oldest whole revisions, up to and including the one that exceeds kTakenBytes. The limit
  // exists because one response can hold far more than a command in Raft's log may.
  storage::SourceRevisions Take();

 private:
  absl::Status AddOfEtcd(storage::SourceChange change);
  absl::Status AddOfKine(storage::SourceChange change);
  void EndRevision();

  const int64_t start_;
  const Of source_;
  storage::SourceRevisions whole_;
  size_t bytes_ = 0;
  std::vector<storage::SourceChange> open_;  // the changes of the next revision, which may be incomplete
};

}  // namespace regent::server
