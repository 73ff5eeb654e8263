// Takes the surveys of source_evaluation.h, for the stepper of move_lead.h. It changes no key, lease or fence. The functions block.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "server/features/move/source_leases.h"

namespace regent::server {

class SourceSurveyor {
 public:
  SourceSurveyor(MoveJob& job, MoveLead& lead, SourceLeases& leases);

  // Valid until the next call. Asks only what the next step needs while clients wait for it.
  const SourceSurvey& Take(std::shared_ptr<const storage::MoveRecord> record);
  const SourceMember& member() const { return member_; }  // REQUIRES: the last survey has one
  bool is_complete() const { return is_complete_; }       // the last survey has the leases and the users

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
  std::optional<MonotonicTime> urls_at_, quotas_at_;
  std::map<int64_t, MonotonicTime> awaited_;  // when the source was first seen at these revisions. Never empty
};

}  // namespace regent::server
