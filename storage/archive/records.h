// The content of an archive's objects.
//
//   records = record*
//   record  = 1 revision:v sub:v key rest    a change. rest: fields 2 to 6 of the mvccpb.KeyValue; empty: a delete
//           | 2 id:s ttl:s                   a lease that a change of this object names; missing if it had ended
//           | 3 second:v revision:v          a TimeNote
//           | 4 enabled:1 revision:v         all users and roles at the restore point follow, and replace the earlier ones
//           | 5 name user                    an authpb.User
//           | 6 name role                    an authpb.Role
//           | 7 key                          the first kFirstKeyBytes of the first key of the next part, from part 0 on
//           | 8 keys:v sum:v                 the number of a base's changes, and the sum of their hashes modulo 2^64
//
// v, s and texts are encoded as in storage/state/command.cc. The hash of a change is the ShortHash (seal.h) of its record.
//
//   * The parts of a log have changes in the order of their positions, and leases. A revision may span parts. The last part
//     also has the notes, and the users if they have changed.
//   * The parts of a base have puts in the order of their keys, and leases. The last part is the index: it has no changes, but
//     the users, the first keys and the totals.
//
// A part ends with the change that brings its changes to kPartBytes, so that all members cut at the same places.
//
// Example: revision 5 deletes "a":  01 05 00 01 61 00.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "storage/cluster/archive_rows.h"
#include "storage/engine/keys.h"

namespace regent::storage {

inline constexpr size_t kPartBytes = 2 << 20;
inline constexpr size_t kFirstKeyBytes = 256;

struct ChangeRecord {
  Position position;
  std::string_view key;
  std::string_view rest;
};
struct LeaseRecord {
  int64_t id = 0;
  int64_t ttl = 0;  // seconds, as granted
};
struct AuthRecord {
  bool enabled = false;
  uint64_t revision = 0;
};
struct UserRecord {
  std::string_view name;
  std::string_view encoded;
};
struct RoleRecord {
  std::string_view name;
  std::string_view encoded;
};
struct FirstKeyRecord {
  std::string_view key;
};
struct TotalsRecord {
  uint64_t keys = 0;
  uint64_t sum = 0;
  bool operator==(const TotalsRecord&) const = default;
};

// In the order of their numbers.
using ArchiveRecord =
    std::variant<ChangeRecord, LeaseRecord, TimeNote, AuthRecord, UserRecord, RoleRecord, FirstKeyRecord, TotalsRecord>;

void AppendRecord(std::string& records, const ArchiveRecord& record);

// Calls `visit` with each record and its bytes, until it returns an error. It checks only the grammar: DataLoss, with `name`.
using VisitRecord = absl::FunctionRef<absl::Status(const ArchiveRecord& record, std::string_view bytes)>;
absl::Status VisitRecords(const std::string& name, std::string_view records, VisitRecord visit);

}  // namespace regent::storage
