// What the names in an archive say about the states that can be restored. All functions but ReadCatalog are pure.
//
// A timeline usually has one history. Clones, disks that went back in time and `regent recover` leave several restore points with one
// number. Each branch is then a history of its own, which includes the restore points before the fork. A history may have gaps, but a
// restore only combines restore points that follow each other.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/archive/names.h"
#include "storage/archive/seal.h"

namespace regent::storage {

inline constexpr size_t kBranchesMax = 100;  // of one timeline

struct ArchivedRestorePoint {
  Series base;  // without parts if none is listed
  Series log;
  bool is_continued = false;  // the restore point before is restorable, and the log leads from there to here

  const RestorePoint& restore_point() const { return log.id.restore_point; }
  bool is_restorable() const { return base.is_complete || is_continued; }
};

// Each revision from one restore point to the other can be restored.
struct RestorableSpan {
  RestorePoint from;
  RestorePoint to;
};

struct ArchiveHistory {
  uint64_t timeline = 0;
  uint64_t id = 0;  // for --timeline: the timeline, or the first restore point that only this branch has
  std::vector<ArchivedRestorePoint> restore_points;  // ascending; at least one
  std::vector<RestorableSpan> spans;                 // ascending, with holes between them
};

struct Catalog {
  std::vector<ArchiveHistory> histories;  // of this key, by the time of their last restore points
  RestorePoint highest;                   // the last one with the highest revision
  uint64_t bytes = 0;
  size_t foreign_timelines = 0;  // of other keys
  // If names with one restore point ID differ in other fields, some were renamed. The histories have one spelling, and these the rest.
  std::vector<Series> misnamed;
};

// `listed`: as from ListSeries. NotFound: there is no object. PermissionDenied: all timelines belong to other keys.
// ResourceExhausted: above kBranchesMax.
absl::StatusOr<Catalog> MakeCatalog(const std::vector<Series>& listed, uint32_t fingerprint);
absl::StatusOr<Catalog> ReadCatalog(Bucket& bucket, const ArchiveKey& key);

// Whether a timeline that begins with one restore point replaces another timeline that ends with the other: by both time and revision.
bool Replaces(const RestorePoint& begin, const RestorePoint& end);

// Texts for operators.
std::string SecondText(int64_t second);                           // "2026-01-02T03:04:05Z", or "unknown time" for 0
std::string RestorePointText(const RestorePoint& restore_point);  // "revision 7 (2026-01-02T03:04:05Z)"
std::string MissingPartText(const Series& series);  // "the object NAME* is missing". REQUIRES: it is incomplete
std::string MissingBaseText(const ArchiveHistory& history);  // REQUIRES: it has no span
std::string MisnamedText(const Series& series);
// The first object that the log lacks between restore points[index - 1] and restore points[index]; nullopt: none.
std::optional<std::string> MissingLogText(const ArchiveHistory& history, size_t index);

}  // namespace regent::storage
