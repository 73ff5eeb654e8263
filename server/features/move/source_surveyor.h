// During a live move (an online migration from a running etcd or kine, the *source*), the leader chooses each step by
// the source's current condition. This class takes the *survey* for that: it asks the source for its members, alarms,
// revision, leases and users, tests whether the source refuses writes when it should, and measures the lag of the copy.
// source_evaluation.h defines the survey and draws the conclusions.
//
// A survey changes no key, grants or revokes no lease, and neither raises nor lifts a *fence*, the alarm with which
// Regent stops etcd's writes. A survey has effects only on the *way back*, when the operator restores etcd from
// Regent's snapshot to undo the migration. The survey then renews the leases on etcd, and tests whether etcd has room
// for a put. That test makes a full etcd raise the alarm NOSPACE.
//
// The functions block. Owner: the cutover driver of move_lead.h.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "server/features/move/source_leases.h"

namespace regent::server {

class SourceSurveyor {
 public:
  SourceSurveyor(MoveJob& job, MoveLead& lead, SourceLeases& leases);

  // Takes a survey for the move's current `record`. The result is valid until the next call. While clients wait for the
  // next step, the survey asks only for what that step needs.
  const SourceSurvey& Take(std::shared_ptr<const storage::MoveRecord> record);
  // The member of the source that the last survey has examined. REQUIRES: that survey's `member` is set.
  const SourceMember& member() const { return member_; }
  // Whether the last survey has gone as far as reading the leases and the users.
  bool is_complete() const { return is_complete_; }

 private:
  bool Is(storage::MovePhase phase) const { return record_->state.phase == phase; }
  bool ShouldBeFenced() const {
    return !record_->source.is_kine && (Is(storage::MovePhase::kServing) || Is(storage::MovePhase::kLeaving));
  }
  Duration Timeout() const { return MoveJob::TimeoutIn(record_->state.phase); }
  template <typename Result, typename Keep>
  void AskUrls(const SourceRequest<Result>& request, Keep keep);
  void SurveyUrls();
  void TestQuotas();
  absl::StatusOr<SurveyedMember> SurveyMember();
  absl::Status SurveyFence(SurveyedMember& seen);
  void MeasureLag(std::optional<int64_t> revision);

  MoveJob& job_;
  MoveLead& lead_;
  SourceLeases& leases_;
  MoveContext& context_ = job_.context();
  std::shared_ptr<const storage::MoveRecord> record_ = context_.none;
  std::shared_ptr<SourceLink> link_;
  SourceMember member_;
  SourceSurvey survey_;
  bool is_complete_ = false;
  std::optional<MonotonicTime> urls_at_, quotas_at_;  // when all URLs, and their quotas, were last checked
  std::map<int64_t, MonotonicTime> awaited_;          // when the source was first seen at each revision; never empty
};

}  // namespace regent::server
