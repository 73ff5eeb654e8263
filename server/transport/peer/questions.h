// The seam for single questions to the peer port of another node. Each has a connection of its own, which shows this node's
// key, and none needs a running member.
//
// Threads: any. No function but Drain blocks. `done` runs on `loop`, which must exist until Drain has returned.
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "server/base/runtime/loop.h"
#include "server/transport/messages/join_request.h"
#include "server/transport/peer/hello.h"
#include "server/transport/peer/join_token.h"
#include "server/transport/peer/testimony.h"

namespace regent::server {

class Questions {
 public:
  using MembersDone = absl::AnyInvocable<void(absl::StatusOr<ClusterMembers>)>;
  using TestimonyDone = absl::AnyInvocable<void(std::optional<HeardTestimony>)>;

  virtual ~Questions() = default;

  // As FetchMembers, JoinCluster and AskForTestimony. Of `node`, only the peer URLs and the key count.
  virtual void AskForMembers(api::Member node, std::chrono::milliseconds timeout_each, Loop& loop,
                             MembersDone done) = 0;
  virtual void AskToJoin(JoinTarget target, JoinRequest request, std::chrono::milliseconds timeout, Loop& loop,
                         JoinDone done) = 0;
  virtual void AskForHistory(api::Member node, Testimony question, std::chrono::milliseconds timeout_each, Loop& loop,
                             TestimonyDone done) = 0;

  // Waits until the questions in progress have ended. Stop their loops first, or new ones may follow.
  virtual void Drain() = 0;
};

// Passes on an answer to AskForMembers, but turns the list of another cluster into Unavailable. A restored cluster counts as
// another one: it has the same IDs, but not the same origin.
absl::StatusOr<ClusterMembers> RefuseForeignList(absl::StatusOr<ClusterMembers> list, uint64_t cluster_id,
                                                 uint64_t origin);

// Asks all nodes at once. The answers have their order. `loop` must run one task at a time.
using MemberLists = std::vector<absl::StatusOr<ClusterMembers>>;
void AskAllForMembers(Questions& questions, const std::vector<api::Member>& nodes,
                      std::chrono::milliseconds timeout_each, Loop& loop, absl::AnyInvocable<void(MemberLists)> done);

}  // namespace regent::server
