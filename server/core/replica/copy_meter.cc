#include "server/core/replica/copy_meter.h"

#include <algorithm>
#include <chrono>

namespace regent::server {
namespace {

constexpr Duration kCopyRateWindow = std::chrono::seconds(10);
constexpr Duration kCopyRateKnownAfter = std::chrono::milliseconds(500);

}  // namespace

CopyMeter::CopyMeter(const std::vector<storage::SnapshotFile>& files) {
  for (const storage::SnapshotFile& file : files) starts_.push_back(starts_.back() + file.bytes);
}

void CopyMeter::Reach(size_t file, uint64_t offset, MonotonicTime now) {
  const Sample reached{.bytes = std::min(starts_[file] + offset, starts_.back()), .at = now};
  if (last_.has_value() && reached.bytes == last_->bytes) return;
  if (!last_.has_value() || reached.bytes < last_->bytes || now - last_->at >= kCopyRateWindow) {
    base_ = next_base_ = reached;
  } else if (now - next_base_.at >= kCopyRateWindow) {
    base_ = next_base_;
    next_base_ = reached;
  }
  last_ = reached;
}

CopyProgress CopyMeter::Read(raft::NodeId from, raft::NodeId to, MonotonicTime now) const {
  CopyProgress progress{.from = from.value, .to = to.value, .total_bytes = starts_.back()};
  if (!last_.has_value()) return progress;
  progress.bytes = last_->bytes;
  if (complete() || now - last_->at >= kCopyRateWindow || now - base_.at < kCopyRateKnownAfter) return progress;
  const std::chrono::duration<double> elapsed = now - base_.at;
  progress.bytes_per_second = static_cast<uint64_t>(static_cast<double>(last_->bytes - base_.bytes) / elapsed.count());
  return progress;
}

}  // namespace regent::server
