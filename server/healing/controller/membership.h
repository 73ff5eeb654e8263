// The members of the cluster, as this member knows them, and everything that changes them. Membership connects these
// parts; each part has its own header.
//
//   directory, reports, ──▶ views ─┬▶ controller ───────voters──────────────┬▶ changes ──▶ raft
//   spare reports, loads           ├▶ copy controller ──joins and removals──┘
//                                  └▶ status reader, spare answers
//
// It also implements the interface for operators (cluster_status.h).
//
// Owner: the raft loop, except for the functions of ClusterControl and those that a part permits on other threads.
#pragma once

#include <functional>
#include <vector>

#include "server/core/membership/bootstrap.h"
#include "server/core/membership/directory.h"
#include "server/core/membership/leadership.h"
#include "server/core/membership/membership_changes.h"
#include "server/core/replica/proposer.h"
#include "server/healing/controller/controller.h"
#include "server/healing/controller/copy_controller.h"
#include "server/healing/controller/joining.h"
#include "server/healing/controller/member_views.h"
#include "server/healing/controller/own_settings.h"
#include "server/healing/controller/spare_answers.h"
#include "server/healing/controller/status_reader.h"
#include "server/healing/health/cluster_status.h"
#include "server/healing/health/member_reports.h"
#include "server/healing/health/node_loads.h"
#include "server/healing/health/own_progress.h"
#include "server/healing/health/spare_reports.h"
#include "server/healing/health/stop_permission.h"
#include "server/healing/history/history_guard.h"
#include "server/healing/history/left_behind.h"
#include "server/healing/history/other_histories.h"

namespace regent::server {

class Membership final : public ClusterControl {
 public:
  struct Events {
    std::function<void()> on_changed;                       // the directory has changed, and the transport knows it
    std::function<std::string()> problem;                   // as ReportDetails::problem
    std::function<std::vector<CopyProgress>()> copies;      // as ReportDetails::copies
    std::function<std::optional<ReportWitness>()> witness;  // as ReportDetails::witness
  };

  // `named`: as NodeStart::named.
  Membership(Replica& replica, Proposer& proposer, const Leadership& leadership, std::vector<NamedMember> named,
             Events events);

  void Tick();
  void OnReport(raft::NodeId from, MemberReport report);
  void OnMessage(raft::NodeId from);  // of Raft
  void OnOffer(raft::NodeId from);    // to lead
  void OnRemoved();                   // as Node::OnRemoved
  // Whether a restart now ends in a repair: healing is on, the quorum remains, and there is a member to copy from. Call it at
  // every tick: only voters count that have answered since the other conditions hold.
  bool CanLeaveForRepair();
  // Another voter that is in sync and reports no damage. kNobody: there is none, or healing is off.
  raft::NodeId FindSoundVoter() const;
  // For a command that stores the record of an upgrade (storage/cluster/admissions.h). From any thread.
  int64_t TimeThatMakesRoom() const;

  void ReadStatus(absl::AnyInvocable<void(ClusterStatus)> done) override;
  void ChangeSetting(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done) override;
  void ChooseUpgrade(storage::UpgradeChoice::Kind choice, absl::AnyInvocable<void(absl::Status)> done) override;
  void RemoveMember(uint64_t id, absl::AnyInvocable<void(absl::Status)> done) override;
  void IssueToken(TokenTerms terms, absl::AnyInvocable<void(absl::StatusOr<IssuedToken>)> done) override;
  void RevokeTokens(absl::AnyInvocable<void(absl::Status)> done) override;

  Directory directory;
  MembershipChanges changes;
  HistoryGuard history;
  MemberReports reports;
  OwnProgress progress;
  Controller controller;
  StopPermission stop_permission;
  LeftBehind left_behind;
  Joining joining;
  OwnSettings own_settings;
  SpareReports spare_reports;
  NodeLoads loads;
  MemberViews views;
  CopyController copy_controller;
  OtherHistories other_histories;
  SpareAnswers spare_answers;

 private:
  MemberReports::Own DescribeSelf();
  bool IsSoundPeer(const MemberView& member) const;
  ReportDetails DescribeDetails() const;
  StopPermission::Situation LookBeforeStop() const;
  Controller::Observation Observe() const;
  bool ProposeVoters(const api::VotersRequest& voters, bool with_pact);
  MembershipChanges::Known ForChanges() const;
  void ObserveLoads();
  CopyController::Environment ForCopies();
  std::string FindCopyObstacle() const;
  void ProposeCopy(const CopyChoice& choice, absl::AnyInvocable<void(absl::Status)> done);
  void Propose(api::WriteRequest request, absl::AnyInvocable<void(absl::Status)> done);

  const StatusReader status_reader_;
  Replica& replica_;
  Proposer& proposer_;
  const Leadership& leadership_;
  const Events events_;
  MonotonicTime observe_loads_at_;
  std::optional<MonotonicTime> could_leave_since_;
  bool is_refused_as_removed_ = false;
  uint64_t promoted_ = 0;  // as JoinFacts::promoted
};

}  // namespace regent::server
