// The names of an archive's objects, and what a list of them says.
//
//   name = TIMELINE "/" ("base" | "log") "/" NUMBER "-" REVISION "-" TIME "-" PREVIOUS "-" ID "-" PART ["-end"]
//
// NUMBER to ID are the fields of a restore point. PART counts from 0 and has 8 hexadecimal digits, all other numbers have 16. The parts
// of one restore point and kind form a series, whose last part has "-end":
//   * a base has the keys that are live at the restore point;
//   * a log has all changes after the previous restore point, up to this one. The first restore point of a timeline has no log.
//
// Readers skip all other names, such as those of probes.
//
// Equal names mean equal changes, so two members may write the same object, and need no lock. Two restore points with the same number
// in one timeline belong to different histories.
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

struct SeriesId {
  uint64_t timeline = 0;
  SeriesKind kind = SeriesKind::kBase;
  RestorePoint restore_point;
  auto operator<=>(const SeriesId&) const = default;
};

// Ordered as their texts.
struct ObjectName {
  SeriesId series;
  uint32_t part = 0;
  bool is_end = false;

  std::string Text() const;
  auto operator<=>(const ObjectName&) const = default;
};

std::optional<ObjectName> ParseObjectName(std::string_view text);

// "TIMELINE/KIND/", and the same with a number, which all names of that number begin with.
std::string SeriesFolder(uint64_t timeline, SeriesKind kind);
std::string NumberPrefix(uint64_t timeline, SeriesKind kind, uint64_t number);

struct Series {
  SeriesId id;
  uint32_t parts = 0;  // that were listed from 0 on without a gap; so also the first missing one
  bool has_end = false;
  bool is_complete = false;  // all parts were listed
  uint64_t bytes = 0;

  ObjectName Part(uint32_t part) const { return {id, part, is_complete && part + 1 == parts}; }
};

inline constexpr size_t kListedNamesMax = 10'000'000;

// Both return the series in the order of their names, and skip other names. ResourceExhausted: above kListedNamesMax.
absl::StatusOr<std::vector<Series>> ListSeries(Bucket& bucket, const std::string& prefix);
// Those with the numbers from `first` to `last`.
absl::StatusOr<std::vector<Series>> ListSeries(Bucket& bucket, uint64_t timeline, SeriesKind kind, uint64_t first,
                                               uint64_t last = UINT64_MAX);
// The first name of this kind from the number `first` on, with a single request as a rule.
absl::StatusOr<std::optional<ObjectName>> FirstName(Bucket& bucket, uint64_t timeline, SeriesKind kind, uint64_t first);

// Lists as a restore does, without a prefix, but in tiny pages. DataLoss: these do not have the `stored` names in their order.
// REQUIRES: those ascend, and begin with `common`, which few other names do.
absl::Status CheckPaging(Bucket& bucket, const std::string& common, const std::vector<std::string>& stored);

}  // namespace regent::storage
