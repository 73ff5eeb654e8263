// The steps of a start (plan.h) that give a node without log entries its place in a cluster. Only for starter.h.
#pragma once

#include <optional>
#include <string>

#include "server/startup/start/named_cluster.h"
#include "server/startup/start/start_state.h"

namespace regent::server {

class JoinSteps {
 public:
  explicit JoinSteps(StartState& state) : state_(state) {}

  void AskPeers(StepDone done);
  absl::Status Create();
  void JoinNamed(StepDone done);
  void JoinWithToken(StepDone done);
  void JoinEither(StepDone done);
  void JoinAsSuccessor(StepDone done);
  void Return(StepDone done);

  // Also for repairs. Asks the members in the member file for a new ID. nullopt: they have not agreed yet.
  using Agreed = absl::AnyInvocable<void(absl::StatusOr<std::optional<JoinAnswer>>)>;
  void AskCluster(const std::string& why, Agreed done);
  absl::Status RememberSpare(const JoinAnswer& answer);

 private:
  absl::Status JoinAnew(absl::StatusOr<JoinAnswer> answer);
  absl::Status Succeed(JoinAnswer answer);
  absl::Status Join(absl::StatusOr<JoinAnswer> answer);
  absl::Status Join(absl::StatusOr<Enrolment> joined);
  absl::Status RefuseAnotherId(const Enrolment& joined);
  absl::Status StayOutAsClone();
  absl::Status Remember(MemberFile file, const JoinAnswer& answer);

  StartState& state_;
  const Settings& settings_ = state_.settings;
  storage::Files& files_ = state_.files;
  Surveyed& found_ = state_.found;
  StartFacts& facts_ = state_.facts;
  NodeStorage& opened_ = state_.opened;
  bool was_answered_ = false;  // by the cluster of the member file
};

}  // namespace regent::server
