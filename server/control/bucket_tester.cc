#include "server/control/bucket_tester.h"

#include <utility>

#include "server/bucket/test_bucket.h"
#include "server/runtime/clock.h"

namespace regent::server {

void BucketTester::Test(std::shared_ptr<storage::Bucket> bucket, Done done) {
  const absl::StatusOr<Pool*> thread = Admit(bucket);
  if (!thread.ok()) return done(thread.status());
  (*thread)->Post([this, bucket = std::move(bucket), done = std::move(done)]() mutable {
    const Result tested = TestBucket(*bucket, static_cast<int64_t>(UnixSeconds()));
    if (!IsStopped()) done(tested);
    const MutexLock lock(mutex_);
    pending_.erase(bucket);
    ended_.NotifyAll();
  });
}

bool BucketTester::Stop(Duration patience) {
  const MutexLock lock(mutex_);
  is_stopped_ = true;
  if (thread_ == nullptr) return true;
  for (const std::shared_ptr<storage::Bucket>& bucket : pending_) bucket->Cancel();
  const MonotonicTime deadline = thread_->Now() + patience;
  while (!pending_.empty() && thread_->Now() < deadline) ended_.WaitUntil(mutex_, deadline);
  return pending_.empty();
}

absl::StatusOr<Pool*> BucketTester::Admit(const std::shared_ptr<storage::Bucket>& bucket) {
  const MutexLock lock(mutex_);
  if (is_stopped_) return absl::CancelledError("the server is stopping");
  if (pending_.size() >= kPendingMax) return absl::UnavailableError("earlier tests still wait for their buckets");
  if (thread_ == nullptr) thread_ = std::make_unique<Pool>("bucket-test", 1);
  pending_.insert(bucket);
  return thread_.get();
}

bool BucketTester::IsStopped() {
  const MutexLock lock(mutex_);
  return is_stopped_;
}

}  // namespace regent::server
