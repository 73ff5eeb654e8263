// Works out which past states an archive (the cluster's continuous backup) can restore, from the names of its objects
// alone. All functions but ReadCatalog are pure.
//
// A restore point is a numbered revision up to which the cluster has agreed to archive. It may have a base (a full copy
// of the keys) and a log (the changes since the previous restore point); each is a series of objects (names.h). A
// timeline is everything that was written since one start of the archive.
//
// A history is one line of restore points, and a timeline usually has a single history. But a cloned cluster, a disk
// that went back in time, or `regent recover` can fork the timeline, which leaves several restore points with the same
// number. Each branch is then a history of its own, which includes the restore points before the fork. A history may
// have gaps, but a restore only combines consecutive restore points.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/archive/names.h"
#include "storage/archive/seal.h"

namespace regent::storage {

inline constexpr size_t kBranchesMax = 100;  // per timeline

// One restore point, and the objects that the bucket has for it.
struct ArchivedRestorePoint {
  Series base;  // has no parts if the bucket lists no base for this restore point
  Series log;
  bool is_continued = false;  // the previous restore point is restorable, and `log` leads from there to this one

  const RestorePoint& restore_point() const { return log.id.restore_point; }
  bool is_restorable() const { return base.is_complete || is_continued; }
};

// A period without holes: every revision from `from` to `to` can be restored.
struct RestorableSpan {
  RestorePoint from;
  RestorePoint to;
};

struct ArchiveHistory {
  uint64_t timeline = 0;
  // The value of --timeline that selects this history: the timeline's ID or, after a fork, the ID of the first restore
  // point that only this branch has.
  uint64_t id = 0;
  std::vector<ArchivedRestorePoint> restore_points;  // ascending; at least one
  std::vector<RestorableSpan> spans;                 // ascending; the holes between them cannot be restored
};

// The content of an archive. Timelines that were written with another encryption key count only in `foreign_timelines`.
struct Catalog {
  std::vector<ArchiveHistory> histories;  // sorted by the time of their last restore points
  RestorePoint highest;                   // the restore point with the highest revision; of several, the latest
  uint64_t bytes = 0;                     // the total size of the objects
  size_t foreign_timelines = 0;           // the number of timelines with other keys
  // Evidence that someone has renamed objects: names that have the same restore point ID, but disagree on its number,
  // revision, time or predecessor. `histories` uses the most complete of these variants, and the series of the other
  // variants are listed here.
  std::vector<Series> misnamed;
};

// Builds the catalog from the result of ListSeries. `fingerprint` is ArchiveKey::Fingerprint of the encryption key.
// NotFound: there is no object. PermissionDenied: all timelines belong to other keys. ResourceExhausted: a timeline has
// more than kBranchesMax branches.
absl::StatusOr<Catalog> MakeCatalog(const std::vector<Series>& listed, uint32_t fingerprint);
// Lists the whole bucket, and calls MakeCatalog.
absl::StatusOr<Catalog> ReadCatalog(Bucket& bucket, const ArchiveKey& key);

// Whether a timeline that begins at `begin` supersedes another timeline that ends at `end`, as after a restore. That is
// the case if `end` has a known time, and is not later than `begin` in either time or revision.
bool Replaces(const RestorePoint& begin, const RestorePoint& end);

// The remaining functions return texts for operators.
//
// Formats Unix seconds: "2026-01-02T03:04:05Z", or "unknown time" for 0.
std::string SecondText(int64_t second);
// "revision 7 (2026-01-02T03:04:05Z)"
std::string RestorePointText(const RestorePoint& restore_point);
// "the object NAME* is missing", for the first missing part. REQUIRES: the series is incomplete.
std::string MissingPartText(const Series& series);
// Says that the history has no complete base, and names a missing object. REQUIRES: the history has no span.
std::string MissingBaseText(const ArchiveHistory& history);
// Says that the objects of `series`, or others with the same restore point ID, were renamed. `series` is an element of
// Catalog::misnamed.
std::string MisnamedText(const Series& series);
// Names what is missing from the log between restore_points[index - 1] and restore_points[index]; nullopt: nothing.
std::optional<std::string> MissingLogText(const ArchiveHistory& history, size_t index);

}  // namespace regent::storage
