// Measures the progress of one snapshot transfer, on either side. The rate covers the last 10 to 20 seconds. It does not count
// the bytes that a resumed transfer began with, and it is 0 after 10 seconds without progress.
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
  explicit CopyMeter(const std::vector<storage::SnapshotFile>& files);

  // The receiver has everything before this position. REQUIRES: `file` is at most the number of files.
  void Reach(size_t file, uint64_t offset, MonotonicTime now);
  bool complete() const { return last_.has_value() && last_->bytes == starts_.back(); }
  CopyProgress Read(raft::NodeId from, raft::NodeId to, MonotonicTime now) const;

 private:
  struct Sample {
    uint64_t bytes = 0;
    MonotonicTime at;
  };

  std::vector<uint64_t> starts_{0};  // the bytes before each file, and then the total
  std::optional<Sample> last_;
  Sample base_;       // from which the rate is measured
  Sample next_base_;  // replaces it when it is old enough
};

}  // namespace regent::server
