// Measures the progress and the rate of one snapshot transfer, on the sender or the receiver, so that the status can
// show them to operators. The rate covers the last 10 to 20 seconds. It does not count the bytes with which a resumed
// transfer began, and it is 0 after 10 seconds without progress.
#pragma once

#include <optional>
#include <vector>

#include "server/base/runtime/loop.h"
#include "server/transport/messages/copy_progress.h"
#include "storage/state/snapshot.h"

namespace regent::server {

class CopyMeter {
 public:
  CopyMeter() = default;
  // `files` are the snapshot's files, in the order of their transfer.
  explicit CopyMeter(const std::vector<storage::SnapshotFile>& files);

  // Records that the receiver has everything before `offset` in the file with the index `file`.
  // REQUIRES: `file` is at most the number of files.
  void Reach(size_t file, uint64_t offset, MonotonicTime now);
  bool complete() const { return last_.has_value() && last_->bytes == starts_.back(); }
  // The current figures. `from` and `to` are the sender and the receiver, and are only copied into the result.
  CopyProgress Read(raft::NodeId from, raft::NodeId to, MonotonicTime now) const;

 private:
  struct Sample {
    uint64_t bytes = 0;
    MonotonicTime at;
  };

  std::vector<uint64_t> starts_{0};  // the bytes before each file, and then the total
  std::optional<Sample> last_;
  Sample base_;       // the sample from which the rate is measured
  Sample next_base_;  // replaces base_ when it is 10 seconds old
};

}  // namespace regent::server
