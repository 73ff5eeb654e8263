#include "server/features/move/catch_up.h"

#include <algorithm>
#include <cstdlib>
#include <optional>

namespace regent::server {
namespace {

// Rough seconds of etcd's time, for the smallest events.
bool IsSnapshotCheaper(int64_t events, int64_t store_bytes) {
  constexpr double kEventsOfFragment = 40'000, kSecondsOfPair = 6e-9, kSnapshotBytesPerSecond = 1e8,
                   kSecondsOfSnapshot = 2;
  const auto count = static_cast<double>(std::max<int64_t>(events, 0));
  return count * std::min(count, kEventsOfFragment) * kSecondsOfPair >
         kSecondsOfSnapshot + static_cast<double>(store_bytes) / kSnapshotBytesPerSecond;
}

}  // namespace

// etcd does not count events. But if the number of keys has changed by far more than the revision, some revisions are large.
absl::StatusOr<CatchUp> ChooseCatchUp(MoveJob& job, const SourceMember& member, int64_t from, int64_t newest) {
  constexpr int64_t kRevisionsOfSmallBacklog = 4;
  constexpr int64_t kRevisionsOfResponse = 1000;
  constexpr int64_t kCountsMax = 8;
  constexpr Duration kCountTimeout = std::chrono::seconds(30);
  if (newest - from < kRevisionsOfSmallBacklog) return CatchUp::kWatch;
  const int64_t step = std::max(kRevisionsOfResponse, (newest - from) / kCountsMax + 1);
  const std::string all(1, '\0');
  std::optional<std::pair<int64_t, int64_t>> before;  // a revision, and its keys
  for (int64_t at = std::max<int64_t>(from - 1, 1);; at = std::min(at + step, newest)) {
    const absl::StatusOr<api::RangeResult> keys = job.Ask(
        member, RangeOnSource({.key = all, .range_end = all, .revision = {at}, .count_only = true}), kCountTimeout);
    if (absl::IsOutOfRange(keys.status())) return CatchUp::kFragments;  // the watch will tell whether it is compacted
    if (!keys.ok()) return keys.status();
    const int64_t events = before.has_value() ? std::abs(keys->count - before->second) - (at - before->first) : 0;
    if (IsSnapshotCheaper(events, job.context().store.view()->logical_size())) return CatchUp::kSnapshot;
    if (at == newest) return CatchUp::kFragments;
    before = {at, keys->count};
  }
}

}  // namespace regent::server
