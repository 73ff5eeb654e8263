// Downloads, decrypts and validates the objects of an archive (the cluster's continuous backup), and passes the keys in
// them to a callback. Restores, verification and undo all read through these functions.
//
// An archive consists of bases and logs. A base is a full copy of the live keys at one revision, and a log has the
// changes between two restore points (agreed revisions). Each base or log is stored as a series of objects, called
// parts (names.h). The functions read one part at a time, and validate the whole part before they visit its first
// change.
//
// Errors: DataLoss if an object is missing or damaged, or breaks a rule of records.h; the message names the object.
// Other errors come from the bucket or from a callback.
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
#include "storage/cluster/cluster_settings.h"

namespace regent::storage {

// The bucket that holds an archive, and the key that decrypts its objects.
struct ArchiveSource {
  Bucket& bucket;
  ArchiveKey key;
  // Optional. Called often, with the number of bytes downloaded since the last call. Return an error to cancel the
  // read.
  std::function<absl::Status(uint64_t bytes)> progress = nullptr;
};

// A put or a delete in a log, or a live key in a base. The string views are valid only during the visit.
struct ArchivedChange {
  Position position;  // the revision, and the index of the operation within that revision
  std::string_view key;
  std::string_view rest;  // the encoded mvccpb.KeyValue without its key; empty: a delete
  api::KeyValueRest kv;   // `rest`, decoded
  int64_t ttl = -1;       // of the key's lease, in seconds; -1: no lease, or it had ended before it was archived
  uint64_t hash = 0;      // the hash of the change's record, which TotalsRecord sums up
};
using VisitChange = absl::FunctionRef<absl::Status(const ArchivedChange&)>;

// The metadata in the last part of a series.
struct SeriesEnd {
  std::vector<TimeNote> notes;          // only in a log: the store's revision at each second
  std::optional<api::AuthState> users;  // in a base, and in a log during which users or roles changed
  SettingMap settings;                  // the ArchivedSettings; valid if `users` is
  std::vector<std::string> first_keys;  // only in a base: the beginning of the first key of each part
  TotalsRecord totals;                  // only in a base: the number of its keys, and their checksum
};

// A range of keys, with the same meaning as in an etcd request (api/contract/key_range.h). The default has all keys.
struct ArchiveRange {
  std::string key;
  std::string range_end{api::kFromKey};
};

// Visits the changes of one object. The result is empty unless the object is the last part of its series.
absl::StatusOr<SeriesEnd> ReadPart(const ArchiveSource& source, const ObjectName& name, VisitChange visit);
// Downloads only the last part of `series`, and returns its metadata.
absl::StatusOr<SeriesEnd> ReadSeriesEnd(const ArchiveSource& source, const Series& series);

// Visits the keys of `range` in ascending order, and downloads only the parts that may contain such keys. If that is
// all parts, it finally compares the keys with the base's totals.
absl::StatusOr<SeriesEnd> ReadBase(const ArchiveSource& source, const Series& base, const ArchiveRange& range,
                                   VisitChange visit);
// Visits all changes of `log` in the order of their positions. `from` is the revision of the previous restore point,
// which all changes must exceed, or 0 if that revision is unknown.
absl::StatusOr<SeriesEnd> ReadLog(const ArchiveSource& source, const Series& log, int64_t from, VisitChange visit);

}  // namespace regent::storage
