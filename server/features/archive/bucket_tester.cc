#include "server/features/archive/bucket_tester.h"

#include <utility>

#include "api/contract/status_macros.h"
#include "server/base/bucket/test_bucket.h"
#include "server/base/runtime/clock.h"
#include "storage/archive/names.h"

namespace regent::server {
namespace {

BucketTester::Result ExamineBucket(storage::Bucket& bucket) {
  BucketTester::Findings findings;
  REGENT_ASSIGN_OR_RETURN(findings.warnings, TestBucket(bucket, static_cast<int64_t>(UnixSeconds())));
  REGENT_ASSIGN_OR_RETURN(findings.timelines, storage::ListTimelines(bucket));
  return findings;
}

}  // namespace

void BucketTester::Test(std::shared_ptr<storage::Bucket> bucket, Done done) {
  if (const absl::Status admitted = Admit(bucket); !admitted.ok()) return done(admitted);
  worker_->Post([this, bucket = std::move(bucket), done = std::move(done)]() mutable {
    const Result tested = ExamineBucket(*bucket);
    if (!IsStopped()) done(tested);
    const MutexLock lock(mutex_);
    pending_.erase(bucket);
  });
}

bool BucketTester::Stop(Duration timeout) {
  {
    const MutexLock lock(mutex_);
    is_stopped_ = true;
    for (const std::shared_ptr<storage::Bucket>& bucket : pending_) bucket->Cancel();
  }
  return worker_->Stop(timeout);
}

absl::Status BucketTester::Admit(const std::shared_ptr<storage::Bucket>& bucket) {
  const MutexLock lock(mutex_);
  if (is_stopped_) return absl::CancelledError("the server is stopping");
  if (pending_.size() >= kPendingMax) return absl::UnavailableError("earlier tests still wait for their buckets");
  pending_.insert(bucket);
  return absl::OkStatus();
}

bool BucketTester::IsStopped() {
  const MutexLock lock(mutex_);
  return is_stopped_;
}

}  // namespace regent::server
