// The format of the plaintext in the objects of an archive, the cluster's continuous backup. seal.h compresses and
// encrypts this plaintext.
//
// An object is one part of a base or of a log. A base is a full copy of the live keys at a restore point (an agreed
// revision), and a log has the changes since the previous restore point. Each part is a sequence of records:
//
//   records = record*
//   record  = 1 revision:v sub:v key rest   a change. rest: fields 2 to 6 of the mvccpb.KeyValue; empty: a delete
//           | 2 id:s ttl:s                  a lease that a change in this object uses; omitted if it had ended
//           | 3 second:v revision:v         a TimeNote: the store's revision at that second
//           | 4 enabled:1 revision:v        the state of authentication. All users and roles at the restore point
//                                           follow, and replace the earlier ones
//           | 5 name user                   an authpb.User
//           | 6 name role                   an authpb.Role
//           | 7 key                         the first kFirstKeyBytes of a part's first key; one record for each
//                                           part, from part 0 on
//           | 8 keys:v sum:v                the number of a base's changes, and the sum of their hashes modulo 2^64
//           | 9 name value                  a text setting, such as the cluster's name. These follow record 4, too,
//                                           and replace the earlier ones. Only from command format 18 on
//           | 10 name value                 likewise, another of the ArchivedSettings, such as "voters"
//
// :1 is one byte, :v a varint, and :s a zigzag varint. These and the strings are encoded as in
// storage/state/command.cc. `sub` orders the changes within a revision. The hash of a change is the ShortHash (seal.h)
// of its record.
//
//   * The parts of a log have changes in the order of revision and `sub`, and leases. A revision may span parts. The
//     last part also has the time notes, and the users and settings if any of them have changed.
//   * The parts of a base have puts in the order of their keys, and leases. The last part is the index: it has no
//     changes, but the users, the settings, the first keys and the totals (record 8).
//
// A part ends as soon as its changes take at least kPartBytes, so all members split a base or a log at the same places.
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

// The structs below are the decoded records of the grammar above. They do not own their strings.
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
struct TextSettingRecord {
  std::string_view name;  // without kTextSettings (storage/cluster/cluster_settings.h)
  std::string_view value;
};
struct SettingRecord {
  std::string_view name;
  std::string_view value;
};

// The alternatives are in the order of the record numbers 1 to 9.
using ArchiveRecord = std::variant<ChangeRecord, LeaseRecord, TimeNote, AuthRecord, UserRecord, RoleRecord,
                                   FirstKeyRecord, TotalsRecord, TextSettingRecord, SettingRecord>;

// Encodes `record`, and appends it to `records`.
void AppendRecord(std::string& records, const ArchiveRecord& record);

// Receives a decoded record and its encoded bytes.
using VisitRecord = absl::FunctionRef<absl::Status(const ArchiveRecord& record, std::string_view bytes)>;
// Decodes `records` and calls `visit` for each record, until `visit` returns an error. Checks only the grammar; a
// malformed record gives DataLoss, with the object's `name` in the message.
absl::Status VisitRecords(const std::string& name, std::string_view records, VisitRecord visit);

}  // namespace regent::storage
