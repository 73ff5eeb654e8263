#include "storage/archive/catalog.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "absl/time/time.h"
#include "api/contract/status_macros.h"
#include "storage/disk/hex.h"

namespace regent::storage {
namespace {

struct RestorePointNode {
  ArchivedRestorePoint archived;
  const RestorePointNode* parent = nullptr;
  size_t children = 0;
};
using RestorePointTree = std::map<RestorePoint, RestorePointNode>;

// Keeps the spelling with the most complete series. A wrong choice does no harm, because its objects cannot be unsealed.
void RemoveMisnamed(RestorePointTree& tree, std::vector<Series>& misnamed) {
  const auto rank = [](const ArchivedRestorePoint& one) {
    return std::tuple(one.base.is_complete, one.log.is_complete);
  };
  std::map<uint64_t, ArchivedRestorePoint*> by_id;
  for (auto& [restore_point, node] : tree) {
    ArchivedRestorePoint*& kept = by_id[restore_point.id];
    if (kept == nullptr || rank(node.archived) > rank(*kept)) kept = &node.archived;
  }
  for (const auto& [restore_point, node] : tree) {
    ArchivedRestorePoint& kept = *by_id[restore_point.id];
    if (kept.restore_point() == restore_point) continue;
    for (const auto kind : {&ArchivedRestorePoint::base, &ArchivedRestorePoint::log}) {
      const Series& series = node.archived.*kind;
      if (series.bytes > 0) misnamed.push_back(series);
      if (series.has_end) (kept.*kind).has_end = true;  // so it does not pass for an unfinished upload
    }
  }
  std::erase_if(tree, [&](const auto& one) { return by_id[one.first.id]->restore_point() != one.first; });
}

// `row`: the restore points with the last number before that of `restore_point`. `leaves`: of the tree up to them.
RestorePointNode* ParentOfRestorePoint(const RestorePoint& restore_point, const std::vector<RestorePointNode*>& row,
                                       size_t leaves) {
  for (RestorePointNode* node : row) {
    const RestorePoint& earlier = node->archived.restore_point();
    // After a gap, the names do not tell which of several branches continues.
    const bool is_before_gap = leaves == 1 && earlier.number + 1 < restore_point.number;
    if (earlier.revision <= restore_point.revision && (restore_point.Follows(earlier) || is_before_gap)) return node;
  }
  return nullptr;
}

// False: there are too many branches.
bool LinkRestorePoints(RestorePointTree& tree) {
  std::vector<RestorePointNode*> row, row_before;
  size_t leaves = 0, leaves_before = 0;
  for (auto& [restore_point, node] : tree) {
    if (!row.empty() && row.back()->archived.restore_point().number != restore_point.number) {
      row_before = std::exchange(row, {});
      leaves_before = leaves;
    }
    row.push_back(&node);
    RestorePointNode* const parent = ParentOfRestorePoint(restore_point, row_before, leaves_before);
    node.parent = parent;
    node.archived.is_continued = parent != nullptr && parent->archived.is_restorable() &&
                                 restore_point.Follows(parent->archived.restore_point()) &&
                                 node.archived.log.is_complete;
    if (parent == nullptr || parent->children++ > 0) ++leaves;
    if (leaves > kBranchesMax) return false;
  }
  return true;
}

ArchiveHistory HistoryUpTo(const RestorePointNode& leaf, size_t restore_points_in_timeline) {
  ArchiveHistory history{.timeline = leaf.archived.log.id.timeline};
  bool is_shared = false;
  for (const RestorePointNode* node = &leaf; node != nullptr; node = node->parent) {
    history.restore_points.push_back(node->archived);
    is_shared = is_shared || node->children > 1;
    if (!is_shared) history.id = node->archived.restore_point().id;
  }
  if (history.restore_points.size() == restore_points_in_timeline) history.id = history.timeline;
  std::ranges::reverse(history.restore_points);
  for (const ArchivedRestorePoint& archived : history.restore_points) {
    if (archived.is_continued) {
      history.spans.back().to = archived.restore_point();
    } else if (archived.is_restorable()) {
      history.spans.push_back({archived.restore_point(), archived.restore_point()});
    }
  }
  return history;
}

}  // namespace

absl::StatusOr<Catalog> MakeCatalog(const std::vector<Series>& listed, uint32_t fingerprint) {
  if (listed.empty()) return absl::NotFoundError("the archive is empty: check the place that the site file names");
  Catalog catalog;
  std::map<uint64_t, RestorePointTree> timelines;
  std::set<uint64_t> foreign;
  for (const Series& series : listed) {
    const auto& [timeline, kind, restore_point] = series.id;
    if (timeline >> 32 != fingerprint) {
      foreign.insert(timeline);
      continue;
    }
    ArchivedRestorePoint& archived = timelines[timeline][restore_point].archived;
    archived.base.id = {timeline, SeriesKind::kBase, restore_point};
    archived.log.id = {timeline, SeriesKind::kLog, restore_point};
    (kind == SeriesKind::kBase ? archived.base : archived.log) = series;
    if (std::tie(restore_point.revision, restore_point.time) > std::tie(catalog.highest.revision, catalog.highest.time))
      catalog.highest = restore_point;
    catalog.bytes += series.bytes;
  }
  catalog.foreign_timelines = foreign.size();
  if (timelines.empty()) {
    return absl::PermissionDeniedError("wrong key: all timelines of the archive, such as " + ToHex(*foreign.begin()) +
                                       ", were written with another key. Use the site file that started the archive");
  }
  for (auto& [timeline, tree] : timelines) {
    RemoveMisnamed(tree, catalog.misnamed);
    if (!LinkRestorePoints(tree)) {
      return absl::ResourceExhaustedError("the timeline " + ToHex(timeline) + " has more than " +
                                          std::to_string(kBranchesMax) + " branches: move it to another prefix");
    }
    for (const auto& [restore_point, node] : tree) {
      if (node.children == 0) catalog.histories.push_back(HistoryUpTo(node, tree.size()));
    }
  }
  std::ranges::sort(catalog.histories, {}, [](const ArchiveHistory& history) {
    const RestorePoint& last = history.restore_points.back().restore_point();
    return std::tuple(last.time, last.revision, history.id);
  });
  return catalog;
}

absl::StatusOr<Catalog> ReadCatalog(Bucket& bucket, const ArchiveKey& key) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<Series> listed, ListSeries(bucket, ""));
  return MakeCatalog(listed, key.Fingerprint());
}

bool Replaces(const RestorePoint& begin, const RestorePoint& end) {
  return end.time != 0 && end.time <= begin.time && end.revision <= begin.revision;
}

std::string SecondText(int64_t second) {
  if (second == 0) return "unknown time";
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixSeconds(second), absl::UTCTimeZone());
}

std::string RestorePointText(const RestorePoint& restore_point) {
  return "revision " + std::to_string(restore_point.revision) + " (" + SecondText(restore_point.time) + ")";
}

std::string MissingPartText(const Series& series) {
  return "the object " + series.Part(series.parts).Text() + (series.has_end ? "" : "*") + " is missing";
}

std::string MisnamedText(const Series& series) {
  const std::string name = ObjectName{series.id}.Text();
  return "the object " + name.substr(0, name.rfind('-')) + "* or another one with its mark's ID was renamed";
}

std::string MissingBaseText(const ArchiveHistory& history) {
  const std::string text = "the timeline " + ToHex(history.id) + " has no complete base: ";
  for (auto archived = history.restore_points.rbegin(); archived != history.restore_points.rend(); ++archived) {
    if (archived->base.bytes > 0) return text + MissingPartText(archived->base);
  }
  const uint64_t number = history.restore_points.front().restore_point().number - 1;
  return text + "the object " + NumberPrefix(history.timeline, SeriesKind::kBase, number) + "* is missing";
}

std::optional<std::string> MissingLogText(const ArchiveHistory& history, size_t index) {
  const RestorePoint& before = history.restore_points[index - 1].restore_point();
  const ArchivedRestorePoint& archived = history.restore_points[index];
  if (archived.restore_point().Follows(before)) {
    return archived.log.is_complete ? std::nullopt : std::optional(MissingPartText(archived.log));
  }
  const auto name = [&](uint64_t number) { return NumberPrefix(history.timeline, SeriesKind::kLog, number) + "*"; };
  const uint64_t first = before.number + 1;
  const uint64_t last = archived.restore_point().number - (archived.log.is_complete ? 1 : 0);
  if (first == last) return "the object " + name(first) + " is missing";
  return "the objects from " + name(first) + " to " + name(last) + " are missing";
}

}  // namespace regent::storage
