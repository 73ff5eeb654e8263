// Turns the responses of a watch of all keys into whole revisions. Threads: one at a time.
//
// The watch must start at the store's revision, whose events are dropped here. From the next one, etcd 3.4 silently omits the
// deletes at a compacted revision.
#pragma once

#include <utility>

#include "server/move/source_wire.h"

namespace regent::server {

class WatchedRevisions {
 public:
  explicit WatchedRevisions(int64_t revision) : start_(revision), whole_{.after = revision, .through = revision} {}

  // OutOfRange: revisions are compacted or missing, so only a snapshot helps. Unavailable: the watch has ended otherwise.
  absl::Status Add(std::string_view response);

  size_t bytes() const { return bytes_; }  // of the whole revisions; 0: there are none
  storage::SourceRevisions Take() {
    bytes_ = 0;
    return std::exchange(whole_, {.after = whole_.through, .through = whole_.through});
  }

 private:
  void EndRevision();

  const int64_t start_;
  storage::SourceRevisions whole_;
  size_t bytes_ = 0;
  std::vector<storage::SourceChange> open_;  // of the next revision
};

}  // namespace regent::server
