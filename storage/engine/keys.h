// The rows of the store, as bytes. Numbers are big-endian, so that the byte order of rows is the order of the numbers.
//
//   version   'v' escaped(key) 00 01 ~revision:8 ~sub:4   -> fields 2 to 6 of the mvccpb.KeyValue; empty: a tombstone
//   event     'e' revision:8 sub:4                        -> see event_row.h
//   count     'n' separator                               -> see key_counts.h
//   meta      'm' 's'                                     -> the counters, see counters.h
//             'm' 'p'                                     -> the progress of the purge, see compaction.h
//             'm' 'c'                                     -> the newest applied configuration entry
//             'm' 'f'                                     -> the format of the log's commands, see format_row.h
//             'm' 'l' id:8                                -> a lease: its ttl as a varint
//             'm' 'k' id:8 key                            -> a key attached to a lease: empty
//             'm' 'a' member:8 alarm:1                    -> an active alarm: empty
//             'm' 'm' id:8, 'm' 'd' id:8, 'm' 'r' id:8    -> current and removed members, see members.h
//             'm' 't' kind:1 hash:32                      -> who may join, see admissions.h
//             'm' 'g' name, 'm' 'h' index:8               -> settings and voter changes, see cluster_rows.h
//             'm' 'x', 'm' 'u' name, 'm' 'o' name         -> authentication, users and roles, see auth_rows.h
//             'm' 'z' ...                                 -> the archive, see archive_rows.h
//             'm' 'v' ...                                 -> a live move, see move_rows.h
//
// escaped(key) inserts FF after every 00 byte. The terminator 00 01 sorts before any continuation of the key, so
// versions are in the order of their keys. The complements (~) sort the newest version of a key first.
//
// Example: key "a\0b" at revision 5, sub 0:  76 61 00 FF 62 00 01 FF FF FF FF FF FF FF FA FF FF FF FF.
#pragma once

#include <compare>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

#include "api/contract/types.h"

namespace regent::storage {

inline constexpr char kVersionRows = 'v';
inline constexpr char kEventRows = 'e';
inline constexpr char kCountRows = 'n';
inline constexpr std::string_view kCountersRow = "ms";
inline constexpr std::string_view kPurgeRow = "mp";
inline constexpr std::string_view kConfigurationRow = "mc";
inline constexpr std::string_view kFormatRow = "mf";
inline constexpr std::string_view kLeaseRows = "ml";
inline constexpr std::string_view kLeaseKeyRows = "mk";
inline constexpr std::string_view kAlarmRows = "ma";
inline constexpr std::string_view kMemberRows = "mm";
inline constexpr std::string_view kMemberKeyRows = "md";
inline constexpr std::string_view kRemovedMemberRows = "mr";
inline constexpr std::string_view kAdmissionRows = "mt";
inline constexpr std::string_view kSettingRows = "mg";
inline constexpr std::string_view kVoterChangeRows = "mh";
inline constexpr std::string_view kAuthRow = "mx";
inline constexpr std::string_view kUserRows = "mu";
inline constexpr std::string_view kRoleRows = "mo";
inline constexpr std::string_view kArchiveRows = "mz";
inline constexpr std::string_view kMoveRows = "mv";

// Whether the row holds credentials or a key: the archive's site file, the source of a live move, the witness's record, or a
// secret setting. Directory backups leave these secrets out.
inline constexpr std::string_view kSiteRow = "mzs", kMoveSourceRow = "mvo", kWitnessRow = "mgwitness";
constexpr bool IsSecretRow(std::string_view row) {
  return row == kSiteRow || row == kMoveSourceRow || row == kWitnessRow || row.starts_with("mgsecret/");
}

inline constexpr size_t kPositionBytes = 12;
inline constexpr uint32_t kLastSub = std::numeric_limits<uint32_t>::max();

// The limit for revisions and versions in data that comes from elsewhere. It leaves room to count on.
inline constexpr int64_t kRevisionMax = std::numeric_limits<int64_t>::max() / 2;

// A position in the history. `sub` orders the operations within a revision.
struct Position {
  int64_t revision = 0;
  uint32_t sub = 0;
  auto operator<=>(const Position&) const = default;
};

// The state after all operations of `revision`, as a bound for reads.
constexpr Position Through(int64_t revision) { return Position{revision, kLastSub}; }
// The state before the operation at `position`. REQUIRES: position.revision > 0.
constexpr Position Before(Position position) {
  return position.sub == 0 ? Through(position.revision - 1) : Position{position.revision, position.sub - 1};
}

// The common prefix of all version rows of `key`; no other row begins with it.
std::string KeyPrefix(std::string_view key);
// The smallest row above all version rows with this prefix.
std::string AfterKeyPrefix(std::string_view prefix);
// The row of the version at `position`. The rows that follow with the same prefix are older versions.
std::string VersionRow(std::string_view key, Position position);
void AppendPosition(std::string& prefix, Position position);
// The first possible version row of the keys >= range_end. `range_end` is encoded as in etcd's API and is not empty.
std::string VersionRowsEnd(std::string_view range_end);

// The parts of a version row. REQUIRES: `row` is a version row (CHECK).
std::string_view PrefixOfVersionRow(std::string_view row);
Position PositionOfVersionRow(std::string_view row);
std::string KeyOfPrefix(std::string_view prefix);

std::string EventRow(Position position);
Position PositionOfEventRow(std::string_view row);

std::string CountRow(std::string_view separator);
std::string LeaseRow(api::LeaseId id);
std::string LeaseKeyRow(api::LeaseId id, std::string_view key);
std::string AlarmRow(uint64_t member, uint8_t alarm);

void AppendBigEndian64(std::string& out, uint64_t value);
uint64_t ReadBigEndian64(std::string_view bytes);

}  // namespace regent::storage
