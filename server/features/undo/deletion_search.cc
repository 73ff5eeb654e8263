#include "server/features/undo/deletion_search.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "api/contract/status_macros.h"
#include "server/base/kubernetes/kubernetes_keys.h"
#include "server/features/undo/deletion_rules.h"
#include "server/features/undo/undo_rules.h"

namespace regent::server {
namespace {

class DeletionSearch {
 public:
  DeletionSearch(const storage::ArchiveSource& source, const storage::ArchiveHistory& history, const UndoScope& scope)
      : source_(source), restore_points_(history.restore_points), scope_(scope) {}

  const DeletionRules& rules() const { return rules_; }

  // Goes back from the restore point `index` to the one before. REQUIRES: its `is_continued` is set.
  absl::Status StepBack(size_t index) {
    std::vector<DeletionClue> clues;
    const auto collect = [&](const storage::ArchivedChange& change) {
      if (const std::optional<DeletionClue> clue = ClueOf(scope_, change)) {
        if (!scope_.is_namespace) clues.clear();  // only the last one of perhaps millions counts
        clues.push_back(*clue);
      }
      return absl::OkStatus();
    };
    REGENT_RETURN_IF_ERROR(
        ReadLog(source_, restore_points_[index].log, restore_points_[index - 1].restore_point().revision, collect)
            .status());
    for (; !clues.empty(); clues.pop_back()) rules_.AddOlder(clues.back());
    return rules_.state() == DeletionRules::State::kSeeksBeginning ? ConsultBase(index - 1) : absl::OkStatus();
  }

 private:
  // The namespace's last active version is usually much older than its deletion, so a base has it.
  absl::Status ConsultBase(size_t reached) {
    if (base_index_ > reached) {
      base_index_ = reached;
      while (!restore_points_[base_index_].base.is_complete)
        --base_index_;  // a restore point that can be restored has a base at or before it
      in_base_.reset();
      const auto keep = [this](const storage::ArchivedChange& change) {
        in_base_ = ClueOf(scope_, change);
        return absl::OkStatus();
      };
      const storage::ArchiveRange key{.key = NamespaceKey(scope_.name), .range_end = ""};
      REGENT_RETURN_IF_ERROR(ReadBase(source_, restore_points_[base_index_].base, key, keep).status());
    }
    if (in_base_.has_value() && (base_index_ == reached || rules_.CanSkipTo(*in_base_))) rules_.AddOlder(*in_base_);
    return absl::OkStatus();
  }

  const storage::ArchiveSource& source_;
  const std::vector<storage::ArchivedRestorePoint>& restore_points_;
  const UndoScope& scope_;
  DeletionRules rules_;
  size_t base_index_ = SIZE_MAX;
  std::optional<DeletionClue> in_base_;
};

std::string WhyNoDeletion(DeletionRules::State state, const UndoScope& scope, const storage::RestorePoint& reached) {
  if (state == DeletionRules::State::kUndecidable) {
    return "cannot tell when " + scope.Text() + " began to terminate, because its value is encrypted or unreadable";
  }
  const std::string since = " after " + storage::RestorePointText(reached) + ", where the search ends";
  if (state == DeletionRules::State::kSeeksBeginning) return scope.Text() + " did not begin to terminate" + since;
  return (scope.is_namespace ? scope.Text() + " was not deleted" : "no key with " + scope.Text() + " was deleted") +
         since;
}

}  // namespace

absl::StatusOr<int64_t> FindDeletion(const storage::ArchiveSource& source, const storage::ArchiveHistory& history,
                                     const UndoScope& scope, const DeletionSearchLimits& limits,
                                     absl::FunctionRef<void(const storage::RestorePoint&)> on_reached) {
  DeletionSearch search(source, history, scope);
  size_t index = history.restore_points.size() - 1;
  for (uint64_t logs = 0, bytes = 0; logs < limits.logs_max && bytes < limits.bytes_max; ++logs, --index) {
    const storage::ArchivedRestorePoint& restore_point = history.restore_points[index];
    if (search.rules().has_ended() || !restore_point.is_continued) break;
    on_reached(restore_point.restore_point());
    REGENT_RETURN_IF_ERROR(search.StepBack(index));
    bytes += restore_point.log.bytes;
  }
  if (search.rules().state() == DeletionRules::State::kFound) return search.rules().revision();
  return absl::NotFoundError(
      WhyNoDeletion(search.rules().state(), scope, history.restore_points[index].restore_point()) +
      ". Name a moment at which the keys existed, with --time or --revision");
}

absl::StatusOr<EarlierRemovals> FindEarlierRemovals(const storage::ArchiveSource& source,
                                                    const storage::RestorePlan& target, const UndoScope& scope) {
  constexpr int64_t kWindowSeconds = 900;
  const std::vector<storage::ArchivedRestorePoint>& restore_points = target.restore_points;
  EarlierRemovals removed;
  const auto note = [&](const storage::ArchivedChange& change) {
    if (change.position.revision > target.revision || !scope.Contains(change.key)) return absl::OkStatus();
    if (!IsRemoval(change.key, change.rest.empty() ? std::nullopt : std::optional(change.kv.value))) {
      removed.revisions.erase(std::string(change.key));
      if (!change.rest.empty() && change.kv.version == 1 && IsRemoval(change.key, std::nullopt)) removed.begun = 0;
    } else if (removed.revisions.size() < kEarlierRemovalsMax) {
      const bool is_new = removed.revisions.emplace(change.key, change.position.revision).second;
      if (is_new && removed.begun == 0) removed.begun = change.position.revision;
    }
    return absl::OkStatus();
  };
  size_t first = restore_points.size() - 1;  // restore points are at least a second apart
  while (first > 1 && restore_points.size() - first < kWindowSeconds &&
         restore_points[first - 1].restore_point().time >= restore_points.back().restore_point().time - kWindowSeconds)
    --first;
  for (size_t index = std::max<size_t>(first, 1); index < restore_points.size(); ++index) {
    const absl::Status read =
        ReadLog(source, restore_points[index].log, restore_points[index - 1].restore_point().revision, note).status();
    if (!absl::IsDataLoss(read)) REGENT_RETURN_IF_ERROR(read);
  }
  return removed;
}

}  // namespace regent::server
