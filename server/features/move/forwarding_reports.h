// During a live move (an online migration), each member forwards its clients' calls to the old etcd or kine, the
// *source*. This class reports to the cluster what this member has forwarded, as a storage::MoveReport in Raft's log:
//
//   * The revisions of the puts, and the renewed leases. The leader needs them to detect clients that bypass Regent and
//     use the source directly (direct_writers.h, direct_renewals.h).
//   * The results of shadow reads: the member repeats one in a hundred Range requests on its own copy of the data,
//     and compares its answer with the source's.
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

  // Call these three after the source has answered a forwarded call with success. `result` is the source's answer.
  void OnWrite(const api::WriteResult& result);
  void OnRenewal(api::LeaseId id);
  void OnRange(const api::RangeRequest& request, const api::RangeResult& result);
  // Proposes the next report, and starts the pending comparisons in the background. Call it twice a second.
  void Tick();

 private:
  struct Sample {
    api::RangeRequest request;  // with the revision at which the source has answered
    uint64_t digest = 0;        // of the source's answer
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
