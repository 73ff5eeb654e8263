// The naming scheme for the objects of an archive (the cluster's continuous backup), and functions that list these
// objects. The names carry enough metadata that a list of the bucket shows what can be restored.
//
//   name = TIMELINE "/" ("base" | "log") "/" NUMBER "-" REVISION "-" TIME "-" PREVIOUS "-" ID "-" PART ["-end"]
//
// TIMELINE identifies everything that was written since one start of the archive. NUMBER to ID are the fields of a
// restore point, which is a revision up to which the cluster has agreed to archive (storage/cluster/archive_rows.h).
// They are its sequence number, its revision, its Unix time, the ID of the previous restore point, and its own ID. PART
// counts from 0 and has 8 hexadecimal digits; all other numbers have 16.
//
// The objects ("parts") of one restore point and kind form a series, whose last part has "-end". The kinds are:
//   * A base has all keys that are live at the restore point.
//   * A log has all changes after the previous restore point, up to this one. A timeline's first restore point has
//     no log.
//
// Readers skip all other names, such as those of the probe objects that test a bucket.
//
// Objects with the same name always contain the same changes, so two members may write the same object without a lock.
// Two restore points with the same number in one timeline mean that the history has forked, for example because the
// cluster was cloned.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/archive/bucket.h"
#include "storage/cluster/archive_rows.h"

namespace regent::storage {

enum class SeriesKind : uint8_t { kBase, kLog };

// Identifies one base or one log.
struct SeriesId {
  uint64_t timeline = 0;
  SeriesKind kind = SeriesKind::kBase;
  RestorePoint restore_point;
  auto operator<=>(const SeriesId&) const = default;
};

// A parsed name. Names compare in the same order as their texts.
struct ObjectName {
  SeriesId series;
  uint32_t part = 0;
  bool is_end = false;  // the last part of its series

  std::string Text() const;
  auto operator<=>(const ObjectName&) const = default;
};

// The inverse of ObjectName::Text. nullopt: `text` is not the name of a part.
std::optional<ObjectName> ParseObjectName(std::string_view text);

// "TIMELINE/KIND/", the prefix of all bases or all logs of a timeline.
std::string SeriesFolder(uint64_t timeline, SeriesKind kind);
// "TIMELINE/KIND/NUMBER", the prefix of all such names with this restore point number.
std::string NumberPrefix(uint64_t timeline, SeriesKind kind, uint64_t number);

// What a list of the bucket has shown of one series.
struct Series {
  SeriesId id;
  uint32_t parts = 0;        // the number of parts from 0 on without a gap, and so the index of the first missing part
  bool has_end = false;      // the part with "-end" was listed
  bool is_complete = false;  // all parts were listed
  uint64_t bytes = 0;        // the total size of the listed parts

  ObjectName Part(uint32_t part) const { return {id, part, is_complete && part + 1 == parts}; }
};

inline constexpr size_t kListedNamesMax = 10'000'000;

// Lists the series whose names begin with `prefix`, in the order of their names. ResourceExhausted: there are more than
// kListedNamesMax objects.
absl::StatusOr<std::vector<Series>> ListSeries(Bucket& bucket, const std::string& prefix);
// Lists the series of one timeline and kind whose restore point numbers are from `first` to `last`, inclusive. They
// come in the order of their names. ResourceExhausted: there are more than kListedNamesMax objects.
absl::StatusOr<std::vector<Series>> ListSeries(Bucket& bucket, uint64_t timeline, SeriesKind kind, uint64_t first,
                                               uint64_t last = UINT64_MAX);
// Returns the first name of this timeline and kind whose restore point number is at least `first`; nullopt if there is
// none. This usually takes a single request.
absl::StatusOr<std::optional<ObjectName>> FirstName(Bucket& bucket, uint64_t timeline, SeriesKind kind, uint64_t first);

// Returns the timelines that have objects in the bucket, whatever their keys are. Skips the rest of each folder, so it
// takes about one request for each timeline.
absl::StatusOr<std::vector<uint64_t>> ListTimelines(Bucket& bucket);

// Checks that the bucket's paginated lists work, because a restore depends on them. Lists without a prefix, as a
// restore does, but in tiny pages. `stored` are the names of objects that are known to exist. DataLoss: the pages do
// not contain these names in order.
// REQUIRES: `stored` is ascending and not empty, and its names begin with `common`, which few other names do.
absl::Status CheckPaging(Bucket& bucket, const std::string& common, const std::vector<std::string>& stored);

}  // namespace regent::storage
