// Before `regent archive start` begins the continuous backup, it must know that the bucket works. The test runs in the
// server and not in the command, because the uploads will depend on the server's user, sandbox and network. A test
// (TestBucket) writes, reads, lists and deletes a few small objects. It blocks, so this class runs the tests one after
// the other on a worker thread.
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
  struct Findings {
    std::vector<std::string> warnings;  // for the operator
    std::vector<uint64_t> timelines;    // of the archives that the bucket has already
  };
  using Result = absl::StatusOr<Findings>;  // an error says why the bucket is not usable
  using Done = absl::AnyInvocable<void(const Result&)>;

  static constexpr size_t kPendingMax = 4;  // tests that run or wait

  // Queues a test of `bucket`, and later calls `done` on the worker thread. If kPendingMax tests are pending, or after
  // Stop, calls `done` at once with an error.
  void Test(std::shared_ptr<storage::Bucket> bucket, Done done);

  // Cancels all tests, which then do not call `done`, and waits for the worker. Returns false if a test still hangs
  // after `timeout`; the process must then exit without destroying this object.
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
