// Reads the bases and logs of an archive, one part at a time. A part is checked completely before its first change is visited.
//
// Errors: DataLoss if an object is missing or damaged, or breaks a rule of records.h; the message names it. Other errors come
// from the bucket or from a callback.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "api/contract/auth_state.h"
#include "api/contract/key_range.h"
#include "api/contract/wire.h"
#include "storage/archive/names.h"
#include "storage/archive/records.h"
#include "storage/archive/seal.h"

namespace regent::storage {

struct ArchiveSource {
  Bucket& bucket;
  ArchiveKey key;
  // Optional. It is called often, with the bytes that were downloaded since the last call. An error ends the work.
  std::function<absl::Status(uint64_t bytes)> progress = nullptr;
};

// The views are valid during the visit.
struct ArchivedChange {
  Position position;
  std::string_view key;
  std::string_view rest;  // empty: a delete
  api::KeyValueRest kv;   // `rest`, decoded
  int64_t ttl = -1;       // of its lease; -1: it has none, or the lease had ended before it was archived
  uint64_t hash = 0;      // as in TotalsRecord
};
using VisitChange = absl::FunctionRef<absl::Status(const ArchivedChange&)>;

// What only the last part of a series has.
struct SeriesEnd {
  std::vector<TimeNote> notes;
  std::optional<api::AuthState> users;
  std::vector<std::string> first_keys;
  TotalsRecord totals;
};

// As in api/contract/key_range.h. The default has all keys.
struct ArchiveRange {
  std::string key;
  std::string range_end{api::kFromKey};
};

absl::StatusOr<SeriesEnd> ReadPart(const ArchiveSource& source, const ObjectName& name, VisitChange visit);
// Downloads only the last part.
absl::StatusOr<SeriesEnd> ReadSeriesEnd(const ArchiveSource& source, const Series& series);

// Visits the keys of `range` in their order, and downloads only the parts that may have some. If these are all parts, it
// compares them with the totals at the end.
absl::StatusOr<SeriesEnd> ReadBase(const ArchiveSource& source, const Series& base, const ArchiveRange& range,
                                   VisitChange visit);
// Visits all changes in the order of their positions. `from`: the revision of the restore point before, or 0 if it is unknown.
absl::StatusOr<SeriesEnd> ReadLog(const ArchiveSource& source, const Series& log, int64_t from, VisitChange visit);

}  // namespace regent::storage
