// Tests whether members can race in a bucket. For each direction between two members, the reader must miss a new object, and then see
// each of two versions as soon as the writer has put it. That finds two buckets behind one URL, and caches.
//
// Owner: the raft loop, except for Stop.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/base/runtime/random.h"
#include "server/core/membership/directory.h"
#include "server/core/replica/replica.h"
#include "server/healing/witness/bucket_line.h"

namespace regent::server {

class BucketTrial {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  BucketTrial(const Replica& replica, const Directory& directory, uint64_t seed);

  // Tests this member with each of `others`, or with itself if there are none. An error names the member and the cause.
  void Run(const std::string& access, std::vector<raft::NodeId> others, Done done);
  void OnNote(raft::NodeId from, const PeerNote& note);
  void Stop() { line_.Stop(); }  // as BucketLine::Stop

 private:
  struct Step {
    raft::NodeId member, writer;
    BucketProbe probe;  // for a get, `bytes` are the expected ones, or empty for no object
  };
  struct Trial {
    std::deque<Step> steps;
    Done done;
  };

  void AddSteps(const std::string& access, raft::NodeId writer, raft::NodeId reader, Trial& trial);
  void Continue(Trial trial);
  void Answer(raft::NodeId to, const BucketProbe& probe);
  void OnAnswer(const ProbeAnswer& answer);
  absl::Status Evaluate(const Step& step, const ProbeAnswer& answer) const;

  const Replica& replica_;
  const Directory& directory_;
  const raft::NodeId self_;
  Random random_;
  BucketLine line_;
  std::map<uint64_t, Trial> waiting_;  // by the number of their first step
};

}  // namespace regent::server
