// Requests to the leader for what it alone knows about leases. Each request is sent once. If the request, its answer or
// the leader is lost, the caller gets an error at its deadline or at the change of leader. ErrLeaderChanged: the next
// leader may be asked.
//
// Owner: the raft loop. `answered` runs on it.
#pragma once

#include <cstdint>
#include <map>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "server/base/runtime/loop.h"
#include "server/transport/messages/transport.h"

namespace regent::server {

class LeaderQuestions {
 public:
  using Answered = absl::AnyInvocable<void(absl::StatusOr<LeaseAnswer>)>;

  // `first_number` must be random, so that this process never reuses a number from before its restart.
  LeaderQuestions(Loop& loop, Transport& transport, uint64_t first_number)
      : loop_(loop), transport_(transport), last_number_(first_number) {}

  void Ask(raft::NodeId leader, LeaseQuestion::Kind kind, api::LeaseId lease, MonotonicTime deadline,
           Answered answered);
  void OnAnswer(LeaseAnswer answer);
  void Tick();  // fails requests whose deadline has passed
  void FailAll(const absl::Status& status);

 private:
  struct Waiting {
    MonotonicTime deadline;
    Answered answered;
  };

  Loop& loop_;
  Transport& transport_;
  uint64_t last_number_;
  std::map<uint64_t, Waiting> waiting_;  // by request number
};

}  // namespace regent::server
