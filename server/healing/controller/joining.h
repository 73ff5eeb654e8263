// Lets nodes join the cluster, and issues and revokes the tokens that they need.
//
// Every member can do this, whether it leads or not. It proposes a command like any other write, and answers when the
// command is applied here. join_rules.h has the rules; the leader checks them.
//
// A node may repeat its request after any failure. Until it has started for the first time, it gets the same answer again,
// without using up its token: that is the answer to its own request, because only it has the key.
// A spare always gets the same answer.
//
// Owner: the raft loop. The public functions may be called from any thread; `done` runs on the raft loop.
#pragma once

#include <memory>
#include <string>

#include "server/core/membership/directory.h"
#include "server/core/replica/proposer.h"
#include "server/healing/health/cluster_status.h"
#include "server/healing/health/member_reports.h"
#include "server/transport/messages/join_request.h"

namespace regent::server {

class Joining {
 public:
  Joining(Replica& replica, Proposer& proposer, const Directory& directory, MemberReports& reports)
      : replica_(replica), proposer_(proposer), directory_(directory), reports_(reports) {}

  // A request without a secret comes from a former member whose key is admitted (api::AdmissionKind::kKey).
  //
  // Errors, with texts for the newcomer's operator:
  //   PermissionDenied    the token is unknown, expired, revoked or used up
  //   AlreadyExists       another member has this key, name or peer URL
  //   ResourceExhausted   the cluster has the largest number of nodes
  //   InvalidArgument     the request breaks a limit
  //   FailedPrecondition  the cluster is being upgraded
  //   Unavailable         there is no leader, or the outcome is unknown; the node may repeat the request
  void Join(JoinRequest request, JoinDone done);

  // As in ClusterControl (cluster_status.h).
  void IssueToken(TokenTerms terms, absl::AnyInvocable<void(absl::StatusOr<IssuedToken>)> done);
  void RevokeTokens(absl::AnyInvocable<void(absl::Status)> done);
  // Takes the uses from an expired token, so that no clock can bring it back. The leader calls it regularly, on the raft loop.
  void EndExpiredToken();

 private:
  struct Attempt {
    api::MemberJoinRequest request;
    MonotonicTime deadline;
    std::string problem;
    uint64_t free_bytes = 0;
    JoinDone done;
  };

  void Try(std::shared_ptr<Attempt> attempt);
  void Inherit(const api::MemberJoinRequest& join);
  void Repeat(std::shared_ptr<Attempt> attempt);
  void Answer(Attempt& attempt, uint64_t node) const;

  Replica& replica_;
  Proposer& proposer_;
  const Directory& directory_;
  MemberReports& reports_;
  MonotonicTime end_token_at_;  // not earlier
};

}  // namespace regent::server
