// Carries out the membership changes that clients request, one after the other. Each change starts when the one before
// it is complete and applied here. Only the leader does this. The rules and their order are etcd's.
//
// A request that breaks a rule is not proposed, and its caller gets the error. A request that was proposed is answered
// through the log of the member that received it, like any write.
//
// A voter that is added to a cluster of one voter starts as a learner. In Regent a configuration takes effect when its
// entry is appended, so the new voter would have to acknowledge its own addition, and it is not running yet. In etcd a
// change takes effect when it is applied: etcd answers the request, and then can commit nothing until the new member
// runs. Here the first voter continues alone until the new member has caught up, and then promotes it.
//
// Owner: the raft loop.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/requests.h"
#include "server/core/membership/cluster_view.h"
#include "server/core/replica/applier.h"
#include "server/core/replica/node_options.h"
#include "server/core/replica/raft_driver.h"

namespace regent::server {

class MembershipChanges {
 public:
  struct Known {
    std::shared_ptr<const ClusterView> cluster;
    std::function<bool(uint64_t id)> is_gone;                             // as JoinFacts::is_gone
    std::function<bool(raft::NodeId, MonotonicTime since)> has_answered;  // MemberReports::HasAnswered
    // The removal that makes room for a join; nullopt: no node can be retired.
    std::function<std::optional<api::MemberRemoveRequest>()> make_room;
    std::function<bool()> has_enough_copies;  // so that a node joins as a spare
    uint64_t promoted = 0;                    // as JoinFacts::promoted
  };

  MembershipChanges(const NodeSeams& seams, const NodeOptions& options, RaftDriver& driver, Applier& applier,
                    std::function<Known()> known);

  void Add(MembershipRequest request);
  // Call it when entries were applied and when time has passed.
  void Advance();
  // No change is in progress or requested. Known then describes the newest configuration.
  bool Idle() const { return waiting_.empty() && Settled(); }
  // Makes the listed members the voters. For the controller: clients have no such request. `pact`: as in raft::Configuration.
  // False: not possible now.
  bool ProposeVoters(const api::VotersRequest& voters, uint64_t pact);
  // Call it when this member stops or no longer leads.
  void FailAll(const absl::Status& why);

 private:
  struct Waiting {
    MembershipRequest request;
    api::WriteRequest body;
    MonotonicTime arrived, deadline;
  };

  // Promotes members that were added as voters but started as learners (Member::awaits_vote), once they have caught up.
  void PromoteAwaited();
  bool CaughtUp(uint64_t id) const;
  // Returns false if the request must keep waiting.
  bool Try(Waiting& waiting);
  bool AwaitsAnswers(const Known& known, const Waiting& waiting, const raft::Configuration& target) const;
  bool MakeRoom(const Known& known);
  static void ChooseRole(const Known& known, Waiting& waiting);
  bool Settled() const;
  void Refuse(MembershipRequest& request, absl::Status why);

  // Returns the error of the first rule that the request breaks, or OK.
  absl::Status Check(const Known& known, const api::MemberJoinRequest& join) const;
  absl::Status Check(const Known& known, const api::MemberAddRequest& add) const;
  absl::Status Check(const Known& known, const api::MemberRemoveRequest& remove) const;
  absl::Status Check(const Known& known, const api::MemberPromoteRequest& promote) const;
  struct VoterChange {
    uint64_t but_not = 0;  // the member that will no longer vote; 0: none
    size_t more = 0;       // the number of new voters
    size_t more_started = 0;
  };
  bool EnoughStarted(const Known& known, VoterChange change) const;
  size_t ConnectedVoters() const;
  bool ConnectedLately(raft::NodeId id) const;

  Loop& loop_;
  const NodeOptions& options_;
  Metrics& metrics_;
  Transport& transport_;
  RaftDriver& driver_;
  Applier& applier_;
  const std::function<Known()> known_;
  std::deque<Waiting> waiting_;  // in order of arrival, which is roughly the order of their deadlines
  bool advancing_ = false;
};

}  // namespace regent::server
