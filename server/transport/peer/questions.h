// The interface for *questions*: one-off requests to the peer port of another node, such as for its member list.
// Questions work without a running member, so a node can use them while it starts or joins. Each question opens a
// connection of its own, on which this node presents its public key. system_host.h implements the interface with
// sockets, and the simulation has its own implementation.
//
// Threads: any. Only Drain blocks. `done` runs on `loop`, which must exist until Drain has returned.
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "server/base/runtime/loop.h"
#include "server/transport/messages/join_request.h"
#include "server/transport/peer/hello.h"
#include "server/transport/peer/history_summary.h"
#include "server/transport/peer/join_token.h"
#include "server/transport/peer/roll_call.h"

namespace regent::server {

class Questions {
 public:
  using MembersDone = absl::AnyInvocable<void(absl::StatusOr<ClusterMembers>)>;
  using RollDone = absl::AnyInvocable<void(absl::StatusOr<RollReply>)>;
  using HistorySummaryDone = absl::AnyInvocable<void(std::optional<HeardHistorySummary>)>;

  virtual ~Questions() = default;

  // Requests the member list, like FetchMembers (fetch_members.h). Of `node`, only the peer URLs and the key are used.
  // The URLs are tried in order, each for at most `timeout_each`.
  virtual void AskForMembers(api::Member node, std::chrono::milliseconds timeout_each, Loop& loop,
                             MembersDone done) = 0;
  // The new node's side of joining: asks a member to admit this node, like JoinCluster (join_cluster.h).
  virtual void AskToJoin(JoinTarget target, JoinRequest request, std::chrono::milliseconds timeout, Loop& loop,
                         JoinDone done) = 0;
  // Asks what `node` knows of the cluster's history, to detect a split brain, like AskForHistorySummary (history_summary.h).
  // `node` and `timeout_each` are used as in AskForMembers. `done` gets nullopt if there is no answer.
  virtual void AskForHistory(api::Member node, HistorySummary question, std::chrono::milliseconds timeout_each,
                             Loop& loop, HistorySummaryDone done) = 0;
  // Asks the machine at the target's address whether it has a cluster, like ExchangeRollCall (roll_call.h).
  virtual void AskForRoll(JoinTarget target, std::chrono::milliseconds timeout, Loop& loop, RollDone done) = 0;

  // Waits until the questions in progress have ended. Stop their loops first, or new questions may follow.
  virtual void Drain() = 0;
};

// Returns `list`, an answer to AskForMembers, but turns the list of another cluster into the error Unavailable. A
// restored cluster counts as another cluster: it has the same IDs, but another *origin*, the digest of the data from
// which it was restored.
absl::StatusOr<ClusterMembers> RefuseForeignList(absl::StatusOr<ClusterMembers> list, uint64_t cluster_id,
                                                 uint64_t origin);

// AskAllForMembers asks all `nodes` in parallel, and passes the answers to `done` in the order of `nodes`. `loop` must
// run one task at a time.
using MemberLists = std::vector<absl::StatusOr<ClusterMembers>>;
void AskAllForMembers(Questions& questions, const std::vector<api::Member>& nodes,
                      std::chrono::milliseconds timeout_each, Loop& loop, absl::AnyInvocable<void(MemberLists)> done);

}  // namespace regent::server
