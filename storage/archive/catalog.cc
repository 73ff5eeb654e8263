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

struct MarkNode {
  ArchivedMark archived;
  const MarkNode* parent = nullptr;
  size_t children = 0;
};
using MarkTree = std::map<Mark, MarkNode>;

// Keeps the spelling with the most complete series. A wrong choice does no harm, because its objects cannot be unsealed.
void RemoveMisnamed(MarkTree& tree, std::vector<Series>& misnamed) {
  const auto rank = [](const ArchivedMark& one) { return std::tuple(one.base.is_complete, one.log.is_complete); };
  std::map<uint64_t, ArchivedMark*> by_id;
  for (auto& [mark, node] : tree) {
    ArchivedMark*& kept = by_id[mark.id];
    if (kept == nullptr || rank(node.archived) > rank(*kept)) kept = &node.archived;
  }
  for (const auto& [mark, node] : tree) {
    ArchivedMark& kept = *by_id[mark.id];
    if (kept.mark() == mark) continue;
    for (const auto kind : {&ArchivedMark::base, &ArchivedMark::log}) {
      const Series& series = node.archived.*kind;
      if (series.bytes > 0) misnamed.push_back(series);
      if (series.has_end) (kept.*kind).has_end = true;  // so it does not pass for an unfinished upload
    }
  }
  std::erase_if(tree, [&](const auto& one) { return by_id[one.first.id]->mark() != one.first; });
}

// `row`: the marks with the last number before that of `mark`. `leaves`: of the tree up to them.
MarkNode* ParentOfMark(const Mark& mark, const std::vector<MarkNode*>& row, size_t leaves) {
  for (MarkNode* node : row) {
    const Mark& earlier = node->archived.mark();
    // After a gap, the names do not tell which of several branches continues.
    const bool is_before_gap = leaves == 1 && earlier.number + 1 < mark.number;
    if (earlier.revision <= mark.revision && (mark.Follows(earlier) || is_before_gap)) return node;
  }
  return nullptr;
}

// False: there are too many branches.
bool LinkMarks(MarkTree& tree) {
  std::vector<MarkNode*> row, row_before;
  size_t leaves = 0, leaves_before = 0;
  for (auto& [mark, node] : tree) {
    if (!row.empty() && row.back()->archived.mark().number != mark.number) {
      row_before = std::exchange(row, {});
      leaves_before = leaves;
    }
    row.push_back(&node);
    MarkNode* const parent = ParentOfMark(mark, row_before, leaves_before);
    node.parent = parent;
    node.archived.is_continued = parent != nullptr && parent->archived.is_restorable() &&
                                 mark.Follows(parent->archived.mark()) && node.archived.log.is_complete;
    if (parent == nullptr || parent->children++ > 0) ++leaves;
    if (leaves > kBranchesMax) return false;
  }
  return true;
}

ArchiveHistory HistoryUpTo(const MarkNode& leaf, size_t marks_in_timeline) {
  ArchiveHistory history{.timeline = leaf.archived.log.id.timeline};
  bool is_shared = false;
  for (const MarkNode* node = &leaf; node != nullptr; node = node->parent) {
    history.marks.push_back(node->archived);
    is_shared = is_shared || node->children > 1;
    if (!is_shared) history.id = node->archived.mark().id;
  }
  if (history.marks.size() == marks_in_timeline) history.id = history.timeline;
  std::ranges::reverse(history.marks);
  for (const ArchivedMark& archived : history.marks) {
    if (archived.is_continued) {
      history.spans.back().to = archived.mark();
    } else if (archived.is_restorable()) {
      history.spans.push_back({archived.mark(), archived.mark()});
    }
  }
  return history;
}

}  // namespace

absl::StatusOr<Catalog> MakeCatalog(const std::vector<Series>& listed, uint32_t fingerprint) {
  if (listed.empty()) return absl::NotFoundError("the archive is empty: check the place that the site file names");
  Catalog catalog;
  std::map<uint64_t, MarkTree> timelines;
  std::set<uint64_t> foreign;
  for (const Series& series : listed) {
    const auto& [timeline, kind, mark] = series.id;
    if (timeline >> 32 != fingerprint) {
      foreign.insert(timeline);
      continue;
    }
    ArchivedMark& archived = timelines[timeline][mark].archived;
    archived.base.id = {timeline, SeriesKind::kBase, mark};
    archived.log.id = {timeline, SeriesKind::kLog, mark};
    (kind == SeriesKind::kBase ? archived.base : archived.log) = series;
    if (std::tie(mark.revision, mark.time) > std::tie(catalog.highest.revision, catalog.highest.time))
      catalog.highest = mark;
    catalog.bytes += series.bytes;
  }
  catalog.foreign_timelines = foreign.size();
  if (timelines.empty()) {
    return absl::PermissionDeniedError("wrong key: all timelines of the archive, such as " + ToHex(*foreign.begin()) +
                                       ", were written with another key. Use the site file that started the archive");
  }
  for (auto& [timeline, tree] : timelines) {
    RemoveMisnamed(tree, catalog.misnamed);
    if (!LinkMarks(tree)) {
      return absl::ResourceExhaustedError("the timeline " + ToHex(timeline) + " has more than " +
                                          std::to_string(kBranchesMax) + " branches: move it to another prefix");
    }
    for (const auto& [mark, node] : tree) {
      if (node.children == 0) catalog.histories.push_back(HistoryUpTo(node, tree.size()));
    }
  }
  std::ranges::sort(catalog.histories, {}, [](const ArchiveHistory& history) {
    const Mark& last = history.marks.back().mark();
    return std::tuple(last.time, last.revision, history.id);
  });
  return catalog;
}

absl::StatusOr<Catalog> ReadCatalog(Bucket& bucket, const ArchiveKey& key) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<Series> listed, ListSeries(bucket, ""));
  return MakeCatalog(listed, key.Fingerprint());
}

bool Replaces(const Mark& begin, const Mark& end) {
  return end.time != 0 && end.time <= begin.time && end.revision <= begin.revision;
}

std::string SecondText(int64_t second) {
  if (second == 0) return "unknown time";
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixSeconds(second), absl::UTCTimeZone());
}

std::string MarkText(const Mark& mark) {
  return "revision " + std::to_string(mark.revision) + " (" + SecondText(mark.time) + ")";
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
  for (auto archived = history.marks.rbegin(); archived != history.marks.rend(); ++archived) {
    if (archived->base.bytes > 0) return text + MissingPartText(archived->base);
  }
  const uint64_t number = history.marks.front().mark().number - 1;
  return text + "the object " + NumberPrefix(history.timeline, SeriesKind::kBase, number) + "* is missing";
}

std::optional<std::string> MissingLogText(const ArchiveHistory& history, size_t index) {
  const Mark& before = history.marks[index - 1].mark();
  const ArchivedMark& archived = history.marks[index];
  if (archived.mark().Follows(before)) {
    return archived.log.is_complete ? std::nullopt : std::optional(MissingPartText(archived.log));
  }
  const auto name = [&](uint64_t number) { return NumberPrefix(history.timeline, SeriesKind::kLog, number) + "*"; };
  const uint64_t first = before.number + 1;
  const uint64_t last = archived.mark().number - (archived.log.is_complete ? 1 : 0);
  if (first == last) return "the object " + name(first) + " is missing";
  return "the objects from " + name(first) + " to " + name(last) + " are missing";
}

}  // namespace regent::storage
