// The new node's side of joining a cluster, or of creating one. These are the steps of the start (plan.h) for a node
// whose Raft log has no entries yet.
// Each public step carries out the StartStep of the same name. Only starter.h uses this class.
//
// The *member file* (member_file.h) survives the loss of a node's data, and lists the members that the node can ask.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/startup/start/named_cluster.h"
#include "server/startup/start/roll_caller.h"
#include "server/startup/start/start_state.h"

namespace regent::server {

class JoinSteps {
 public:
  explicit JoinSteps(StartState& state) : state_(state) {}

  // Asks the other members in --initial-cluster whether they already run this cluster.
  void AskPeers(StepDone done);
  // Creates the data of a new cluster with the members in --initial-cluster.
  absl::Status Create();
  // Joins the running cluster that --initial-cluster names, as etcd does.
  void JoinNamed(StepDone done);
  // Joins with the token in --join. With a cluster file, makes one roll call, and then joins, creates the cluster or
  // pauses. In the last case, the node goes on to answer that it has no cluster, until StopWaiting is called.
  void JoinWithToken(StepDone done);
  void StopWaiting() { waiting_ = nullptr; }
  // For a node that has a member file, but whose --join has changed since it last ran. Tries the new token for a few
  // seconds, and falls back to JoinAsSuccessor.
  void JoinEither(StepDone done);
  // Asks the members in the member file to admit this node again, after it has lost its data or was a spare.
  void JoinAsSuccessor(StepDone done);
  // Joins again after the cluster has continued without this member (returning.h).
  void Return(StepDone done);

  // AskCluster asks the members in the member file for a new member ID, under which this node can receive the data
  // again; repair_steps.h uses it, too. `why` says what is wrong with the old data. `done` gets nullopt if the members
  // have not agreed yet.
  using Agreed = absl::AnyInvocable<void(absl::StatusOr<std::optional<JoinAnswer>>)>;
  void AskCluster(const std::string& why, Agreed done);
  // Records in the member file that the cluster has made this node a spare, a node without data.
  absl::Status RememberSpare(const JoinAnswer& answer);
  // NodeStorage::first_settings. REQUIRES: the data is open.
  std::vector<api::SettingRequest> SettingsOfFounding() const;

 private:
  void JoinWithFile(const ClusterFile& file, StepDone done);
  void OnRollCall(const ClusterFile& file, RollCall roll, StepDone done);
  bool GrantsCreation(const ClusterFile& file, const FoundingDecision& decision, const RollCall& roll);
  void Pause(const Obstacle& why, StepDone done);
  absl::Status CreateAlone(const ClusterFile& file);
  absl::Status JoinAnew(absl::StatusOr<JoinAnswer> answer);
  absl::Status Succeed(JoinAnswer answer);
  absl::Status Join(absl::StatusOr<JoinAnswer> answer);
  absl::Status Join(absl::StatusOr<Enrolment> joined);
  absl::Status RefuseAnotherId(const Enrolment& joined);
  absl::Status StayOutAsClone();
  void RememberNewMember(const JoinAnswer& answer);
  absl::Status Remember(MemberFile file, const JoinAnswer& answer);

  StartState& state_;
  const Settings& settings_ = state_.settings;
  storage::Files& files_ = state_.files;
  Surveyed& found_ = state_.found;
  StartFacts& facts_ = state_.facts;
  NodeStorage& opened_ = state_.opened;
  bool was_answered_ = false;  // the cluster of the member file has agreed to the last request
  // For a cluster file:
  std::unique_ptr<WaitingPort> waiting_;  // null: this node does not answer roll calls
  RollCall last_roll_;
  uint64_t rolls_ = 0;
  std::optional<CreationRequest> creation_;  // waits for the next roll call
  Obstacle waits_for_;                       // after the last roll call
};

}  // namespace regent::server
