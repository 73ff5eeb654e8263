// Tests whether a bucket is suitable as the *witness*, the tie-breaker between two voters (witness.h). The tie-break is
// safe only if both members reach the same storage, with read-after-write consistency.
//
// For each direction between two members, one member is the writer and the other the reader. The reader must first find
// a new object absent, and then see each of two versions as soon as the writer has put it. That exposes caches, and two
// buckets behind one URL. The member that runs the test asks the other member to do its steps by sending it a
// BucketProbe.
//
// Owner: the raft loop, except for Stop.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/base/bucket/retrying_bucket.h"
#include "server/base/runtime/random.h"
#include "server/core/membership/directory.h"
#include "server/core/replica/node_options.h"
#include "server/core/replica/replica.h"

namespace regent::server {

// Runs blocking calls to the witness's bucket on a thread and a connection of their own, so that the raft loop never
// waits for the bucket. The *witness* is an S3 bucket that breaks the tie between two voters (witness.h). The thread
// and the connection are created with the first job. The calls follow the retry policy
// (server/base/bucket/retrying_bucket.h), with a first timeout of two election timeouts and three retries.
//
// Owner: the raft loop, except for Stop.

inline constexpr int kFirstAnswerAwaited = 10;  // election timeouts for a bucket that has never answered

class BucketLine {
 public:
  // `home` is the raft loop, and `name` the name of the thread. `home` and `options` must outlive this object.
  BucketLine(const NodeOptions& options, Loop& home, std::string name)
      : options_(options), home_(home), name_(std::move(name)) {}

  // Runs `job(bucket)` on the thread, after the earlier jobs, and then `done(result)` on the raft loop. `access` is the
  // bucket's encoded location and credentials (storage::WitnessRecord::access).
  template <typename Job, typename Done>
  void Run(const std::string& access, Job job, Done done) {
    std::shared_ptr<storage::Bucket> bucket = Open(access);
    loop_->Post([this, bucket = std::move(bucket), job = std::move(job), done = std::move(done)]() mutable {
      is_interrupted_ = false;
      home_.Post([result = job(*bucket), done = std::move(done)]() mutable { done(std::move(result)); });
    });
  }

  // Makes the running job's further requests fail with Aborted, so that a more urgent job can follow soon.
  void Interrupt() { is_interrupted_ = true; }

  // These two describe the bucket of the last job, as RetryingBucket documents.
  bool has_answered() const { return !buckets_.empty() && buckets_.back()->has_answered(); }
  Duration put_time() const { return buckets_.empty() ? Duration::zero() : buckets_.back()->put_time(); }

  // Cancels the calls to the bucket and stops the thread. Call it after the raft loop has ended.
  void Stop();

 private:
  std::shared_ptr<storage::Bucket> Open(const std::string& access);

  const NodeOptions& options_;
  Loop& home_;
  const std::string name_;
  std::string access_;
  std::atomic<bool> is_interrupted_ = false;
  std::vector<std::shared_ptr<RetryingBucket>> buckets_;  // the last one belongs to access_; jobs still use the others
  std::unique_ptr<StoppableLoop> loop_;
};

class BucketTrial {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  BucketTrial(const Replica& replica, const Directory& directory, uint64_t seed);

  // Tests this member with each of `others`, or with itself if there are none. `access` is the bucket's encoded
  // location and credentials. An error that `done` receives names the member and the cause.
  void Run(const std::string& access, std::vector<raft::NodeId> others, Done done);
  // Call it for each message from another member that is not part of Raft. It takes the probes and their answers.
  void OnNote(raft::NodeId from, const PeerNote& note);
  // Cancels the calls to the bucket. Call it after the raft loop has ended.
  void Stop() { line_.Stop(); }

 private:
  struct Step {
    raft::NodeId member, writer;  // the member that does this step, and the writer of the object
    BucketProbe probe;            // for a get, `bytes` are the expected ones, or empty for no object
  };
  struct Trial {
    std::deque<Step> steps;
    Done done;
  };

  void AddSteps(const std::string& access, raft::NodeId writer, raft::NodeId reader, Trial& trial);
  void Continue(Trial trial);
  void AwaitAnswer(const Step& step, MonotonicTime asked_at);
  void Answer(raft::NodeId to, const BucketProbe& probe);
  void OnAnswer(const ProbeAnswer& answer);
  absl::Status Evaluate(const Step& step, const ProbeAnswer& answer) const;

  const Replica& replica_;
  const Directory& directory_;
  const raft::NodeId self_;
  Random random_;
  BucketLine line_;
  std::map<uint64_t, Trial> waiting_;  // the running tests, by the number of the probe whose answer they await
};

}  // namespace regent::server
