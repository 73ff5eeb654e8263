// Tells the cluster what this member has forwarded (storage::MoveReport): the revisions of its puts, its renewals, and whether its
// own store gives the same answer to one range in a hundred.
//
// Threads: any.
#pragma once

#include <atomic>
#include <set>
#include <vector>

#include "server/features/move/move_context.h"

namespace regent::server {

class ForwardingReports {
 public:
  explicit ForwardingReports(MoveContext& context) : context_(context) {}

  // With the source's results.
  void OnWrite(const api::WriteResult& result);
  void OnRenewal(api::LeaseId id);
  void OnRange(const api::RangeRequest& request, const api::RangeResult& result);
  // Call it twice a second.
  void Tick();

 private:
  struct Sample {
    api::RangeRequest request;  // with its revision
    uint64_t digest = 0;
  };

  uint64_t DigestOf(const api::RangeRequest& request, const api::RangeResult& result) const;
  void Compare(const std::vector<Sample>& samples);
  void Report();

  MoveContext& context_;
  std::atomic<uint64_t> ranges_{0};
  std::atomic<bool> is_comparing_{false}, is_reporting_{false};
  Mutex mutex_;
  storage::MoveReport report_ ABSL_GUARDED_BY(mutex_);
  std::set<int64_t> leases_ ABSL_GUARDED_BY(mutex_);  // for the next report
  std::vector<Sample> samples_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
