#include "server/features/archive/base_audit.h"

#include <algorithm>

#include "api/contract/status_macros.h"
#include "storage/archive/catalog.h"

namespace regent::server {
namespace {

absl::Status TouchObject(storage::Bucket& bucket, const std::string& name) {
  absl::Status touched = bucket.Touch(name);
  if (touched.code() != storage::kInColdStorage) return touched;
  return absl::DataLossError("the object " + name +
                             " is in cold storage. Exempt the archive from the rule that moves it");
}

}  // namespace

absl::StatusOr<BaseAudit::Result> BaseAudit::Step(storage::Bucket& bucket, uint64_t timeline,
                                                  const storage::ArchiveProgress& progress) {
  if (const storage::SeriesId id{timeline, storage::SeriesKind::kBase, progress.base}; id != base_.id) {
    base_ = {.id = id};
    first_log_.clear();
    next_ = Next::kList;
  }
  if (next_ == Next::kLog) {
    REGENT_ASSIGN_OR_RETURN(const Result result,
                            progress.restorable == progress.base ? Result::kIntact : LookAtLog(bucket));
    if (result == Result::kGoesOn) return result;
    next_ = Next::kList;
    ++audits_;
    return result;
  }
  if (next_ == Next::kList) {
    REGENT_RETURN_IF_ERROR(List(bucket));
  } else {
    const std::string name = base_.Part(next_ == Next::kFirstPart ? 0 : base_.parts - 1 - audits_ % base_.parts).Text();
    const absl::Status touched = TouchObject(bucket, name);
    REGENT_RETURN_IF_ERROR(absl::IsNotFound(touched) ? absl::DataLossError("the object " + name + " is missing")
                                                     : touched);
  }
  next_ = static_cast<Next>(static_cast<int>(next_) + 1);
  return Result::kGoesOn;
}

absl::StatusOr<BaseAudit::Result> BaseAudit::LookAtLog(storage::Bucket& bucket) {
  if (!first_log_.empty()) {
    absl::Status touched = TouchObject(bucket, first_log_);
    if (touched.ok()) return Result::kIntact;
    if (!absl::IsNotFound(touched)) return touched;
    first_log_.clear();
    return Result::kLacksLog;
  }
  const uint64_t number = base_.id.restore_point.number + 1;
  REGENT_ASSIGN_OR_RETURN(const std::optional<storage::ObjectName> log,
                          storage::FirstName(bucket, base_.id.timeline, storage::SeriesKind::kLog, number));
  if (!log.has_value() || log->series.restore_point.number != number || log->part != 0) return Result::kLacksLog;
  first_log_ = log->Text();
  return Result::kGoesOn;
}

absl::Status BaseAudit::List(storage::Bucket& bucket) {
  const storage::SeriesId id = base_.id;
  REGENT_ASSIGN_OR_RETURN(
      const std::vector<storage::Series> listed,
      storage::ListSeries(bucket, storage::NumberPrefix(id.timeline, id.kind, id.restore_point.number)));
  const auto found = std::ranges::find(listed, id, &storage::Series::id);
  base_ = found == listed.end() ? storage::Series{.id = id} : *found;
  return base_.is_complete ? absl::OkStatus() : absl::DataLossError(storage::MissingPartText(base_));
}

}  // namespace regent::server
