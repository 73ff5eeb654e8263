// Tests buckets for `regent archive start` in the server, whose user, sandbox and network are those of the archiver. The tests
// block, so they run in turn on a worker.
//
// Threads: any.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/worker.h"
#include "storage/archive/bucket.h"

namespace regent::server {

class BucketTester {
 public:
  using Result = absl::StatusOr<std::vector<std::string>>;  // of TestBucket: warnings
  using Done = absl::AnyInvocable<void(const Result&)>;

  static constexpr size_t kPendingMax = 4;

  // Calls `done` on the worker, or at once if the test is refused: beyond kPendingMax, and after Stop.
  void Test(std::shared_ptr<storage::Bucket> bucket, Done done);

  // Cancels all tests, which then do not call `done`. Otherwise as Worker::Stop.
  bool Stop(Duration timeout);

 private:
  absl::Status Admit(const std::shared_ptr<storage::Bucket>& bucket);
  bool IsStopped();

  Mutex mutex_;
  std::set<std::shared_ptr<storage::Bucket>> pending_ ABSL_GUARDED_BY(mutex_);
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  const std::shared_ptr<Worker> worker_ = NewThreadWorker("bucket-test");
};

}  // namespace regent::server
