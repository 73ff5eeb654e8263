// The members of the cluster, as this member knows them, and everything that changes them. Membership connects these
// parts; each part has its own header.
//
//   directory ──members, settings──▶ controller ──voters──▶ changes ──▶ raft
//   reports   ──which members are able─▲                        ▲
//   spares, loads ──▶ copy controller ──joins and removals──────┘
//
// It also implements the interface for operators (cluster_status.h).
//
// Owner: the raft loop, except for the functions of ClusterControl and those that a part permits on other threads.
#pragma once

#include <functional>
#include <vector>

#include "server/members/bootstrap.h"
#include "server/members/cluster_status.h"
#include "server/members/controller.h"
#include "server/members/copy_controller.h"
#include "server/members/directory.h"
#include "server/members/history_guard.h"
#include "server/members/joining.h"
#include "server/members/left_behind.h"
#include "server/members/member_reports.h"
#include "server/members/membership_changes.h"
#include "server/members/node_loads.h"
#include "server/members/other_histories.h"
#include "server/members/own_settings.h"
#include "server/members/spare_reports.h"
#include "server/members/stop_permission.h"
#include "server/replica/proposer.h"

namespace regent::server {

class Membership final : public ClusterControl {
 public:
  struct Events {
    std::function<void()> on_changed;      // the directory has changed, and the transport knows it
    std::function<bool()> leads;           // this member leads and has applied an entry of its term
    std::function<std::string()> problem;  // as ReportDetails::problem
  };

  // `named`: as NodeStart::named.
  Membership(Replica& replica, Proposer& proposer, std::vector<NamedMember> named, Events events);

  void Tick();
  void OnReport(raft::NodeId from, MemberReport report);
  // From any thread. `key`: of the sender. PermissionDenied: no member or spare has it.
  void OnSpareReport(std::string key, SpareReport report, SpareDone done);
  // Whether a restart now ends in a repair: healing is on, the quorum remains, and there is a member to copy from.
  bool CanLeaveForRepair() const;

  void ReadStatus(absl::AnyInvocable<void(ClusterStatus)> done) override;
  void ChangeSetting(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done) override;
  void RemoveMember(uint64_t id, absl::AnyInvocable<void(absl::Status)> done) override;
  void IssueToken(TokenTerms terms, absl::AnyInvocable<void(absl::StatusOr<IssuedToken>)> done) override;
  void RevokeTokens(absl::AnyInvocable<void(absl::Status)> done) override;

  Directory directory;
  MembershipChanges changes;
  HistoryGuard history;
  MemberReports reports;
  Controller controller;
  StopPermission stop_permission;
  LeftBehind left_behind;
  Joining joining;
  OwnSettings own_settings;
  SpareReports spare_reports;
  NodeLoads loads;
  CopyController copy_controller;
  OtherHistories other_histories;

 private:
  MemberReports::Own DescribeSelf();
  ReportDetails DescribeDetails() const;
  api::MemberRemoveRequest RetirementOf(uint64_t id) const;
  std::optional<api::MemberRemoveRequest> MakeRoom() const;
  void AddRepairs(const VotersView& view, ClusterStatus& status) const;
  VotersView View() const;
  bool IsGone(uint64_t id) const;
  int ToleranceOf(VotersView view) const;
  StopPermission::Situation LookBeforeStop() const;
  bool HoldsWithout(raft::NodeId id) const;
  Controller::Observation Observe() const;
  ClusterStatus MakeStatus();
  MemberStatus StatusOf(const VotersView& view, const MemberView& member) const;
  void Propose(api::WriteRequest request, absl::AnyInvocable<void(absl::Status)> done);

  // membership_spares.cc
  CopyController::Environment ForCopies();
  void ObserveLoads();
  void AdoptZone(uint64_t spare, const std::string& zone);
  void AdoptBackupFlag(uint64_t spare, bool is_given);
  std::optional<size_t> StandbysMax() const;
  size_t CopiesWanted() const;
  PlacementView Placement(VotersView voters) const;
  std::string FindCopyObstacle() const;
  void ProposeCopy(const CopyChoice& choice, absl::AnyInvocable<void(absl::Status)> done);
  SpareAnswer AnswerSpare(uint64_t id, const SpareReport& report) const;
  void AddSpares(const VotersView& view, ClusterStatus& status) const;

  Replica& replica_;
  Proposer& proposer_;
  const Events events_;
  MonotonicTime observe_loads_at_;
  uint64_t promoted_ = 0;  // as JoinFacts::promoted
};

}  // namespace regent::server
