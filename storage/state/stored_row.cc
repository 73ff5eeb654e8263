#include "storage/state/stored_row.h"

#include "api/contract/auth_wire.h"
#include "api/contract/wire.h"
#include "storage/cluster/admissions.h"
#include "storage/cluster/archive_rows.h"
#include "storage/cluster/cluster_rows.h"
#include "storage/cluster/configuration_row.h"
#include "storage/cluster/members.h"
#include "storage/cluster/move_rows.h"
#include "storage/mvcc/leases.h"

namespace regent::storage {
namespace {

absl::Status Malformed(std::string_view what) {
  return absl::DataLossError("the row of " + std::string(what) + " is malformed");
}

template <typename Row>
absl::StatusOr<StoredRow> OrMalformed(const std::optional<Row>& row, std::string_view what) {
  if (!row.has_value()) return Malformed(what);
  return *row;
}

// Checks for escaped(key) 00 01: every 00 in the key is followed by FF.
bool IsKeyPrefix(std::string_view prefix) {
  if (prefix.size() < 3 || !prefix.ends_with(std::string_view("\x00\x01", 2))) return false;
  const std::string_view escaped = prefix.substr(1, prefix.size() - 3);
  for (size_t zero = escaped.find('\0'); zero != std::string_view::npos; zero = escaped.find('\0', zero + 2)) {
    if (zero + 1 >= escaped.size() || escaped[zero + 1] != '\xff') return false;
  }
  return true;
}

absl::StatusOr<StoredRow> ParseVersion(std::string_view row, std::string_view value) {
  if (row.size() < kPositionBytes + 3) return Malformed("a version");
  const std::string_view prefix = row.substr(0, row.size() - kPositionBytes);
  if (!IsKeyPrefix(prefix)) return Malformed("a version");
  if (!value.empty() && !api::DecodeKeyValueRest(value).ok()) return Malformed("a version");
  return StoredVersion{.key = KeyOfPrefix(prefix), .position = PositionOfVersionRow(row), .rest = value};
}

absl::StatusOr<StoredRow> ParseEvent(std::string_view row, std::string_view value) {
  if (row.size() != 1 + kPositionBytes) return Malformed("an event");
  const Position position = PositionOfEventRow(row);
  const std::optional<EventRecord> record = ParseEventRecord(position, value);
  if (!record) return Malformed("an event");
  return StoredEvent{.position = position, .record = *record};
}

absl::StatusOr<StoredRow> ParseMember(std::string_view row, std::string_view value) {
  const std::string_view rest = row.substr(kMemberRows.size());
  if (rest.size() != 8) return Malformed("a member");
  const uint64_t id = ReadBigEndian64(rest);
  if (row.starts_with(kRemovedMemberRows)) {
    std::optional<raft::LogEnd> continued_from;
    if (!ParseRemovedMemberRow(value, &continued_from)) return Malformed("a removed member");
    return StoredMember{.member = {.id = id}, .removed = true};
  }
  std::optional<api::Member> member = ParseMemberRow(id, value);
  if (!member.has_value()) return Malformed("a member");
  return StoredMember{.member = *std::move(member)};
}

absl::StatusOr<StoredRow> ParseMemberKey(std::string_view id, std::string_view value) {
  if (id.size() != 8) return Malformed("a member's key");
  StoredMemberKey row{.member = {.id = ReadBigEndian64(id)}};
  if (!ParseMemberKeyRow(value, &row.member)) return Malformed("a member's key");
  return row;
}

absl::StatusOr<StoredRow> ParseSetting(std::string_view name, std::string_view value) {
  api::SettingRequest setting{.name = std::string(name), .value = std::string(value)};
  const bool is_of_apply =
      IsHealingRecord(name) || name == kWriteFenceRecord || (name.starts_with(kStrainedSettings) && value == kRelieved);
  if (value.empty() || (!is_of_apply && !CheckSetting(setting).ok())) return Malformed("a setting");
  return setting;
}

absl::StatusOr<StoredRow> ParseVoterChangeRow(std::string_view index, std::string_view value) {
  std::optional<api::VotersRequest> change = ParseVoterChange(value);
  if (index.size() != 8 || !change.has_value()) return Malformed("a voter change");
  return StoredVoterChange{.index = ReadBigEndian64(index), .change = *std::move(change)};
}

template <typename Row, typename Value>
absl::StatusOr<StoredRow> Named(std::string_view name, std::optional<Value> value, std::string_view what) {
  if (name.empty() || !value.has_value()) return Malformed(what);
  return Row{name, *std::move(value)};
}

absl::StatusOr<StoredRow> ParseMeta(std::string_view row, std::string_view value) {
  if (row == kCountersRow) return OrMalformed(ParseCounters(value), "the counters");
  if (row == kPurgeRow) return OrMalformed(ParsePurgeProgress(value), "the purge");
  if (row == kConfigurationRow) return OrMalformed(ParseConfigurationRow(value), "the configuration");
  if (row == kFormatRow) return OrMalformed(ParseFormatRow(value), "the command format");
  const std::string_view rest = row.substr(kLeaseRows.size());
  if (row.starts_with(kAlarmRows)) {
    if (rest.size() != 9) return Malformed("an alarm");
    return api::AlarmMember{.member_id = ReadBigEndian64(rest), .alarm = static_cast<api::AlarmType>(rest[8])};
  }
  if (row.starts_with(kMemberRows) || row.starts_with(kRemovedMemberRows)) return ParseMember(row, value);
  if (row.starts_with(kMemberKeyRows)) return ParseMemberKey(rest, value);
  if (row.starts_with(kAdmissionRows)) return OrMalformed(ParseAdmission(rest, value), "a join token");
  if (row.starts_with(kSettingRows)) return ParseSetting(rest, value);
  if (row.starts_with(kVoterChangeRows)) return ParseVoterChangeRow(rest, value);
  if (row == kAuthRow) return OrMalformed(ParseAuthRow(value), "the authentication");
  if (row.starts_with(kUserRows)) return Named<StoredUser>(rest, api::ParseUser(value), "a user");
  if (row.starts_with(kRoleRows)) return Named<StoredRole>(rest, api::ParseRole(value), "a role");
  if (row.starts_with(kArchiveRows)) {
    const std::string_view part = ArchiveRowName(row, value);
    return OrMalformed(part.empty() ? std::nullopt : std::optional(StoredArchive{part}), "the archive");
  }
  if (MoveRecord record; row.starts_with(kMoveRows)) {
    if (!ParseMoveRow(row, value, record)) return Malformed("the move");
    return StoredMove{row == kMoveStateRow ? "state" : row == kMoveSourceRow ? "source" : "evidence"};
  }
  if (rest.size() < 8) return Malformed("a lease");
  const api::LeaseId id{static_cast<int64_t>(ReadBigEndian64(rest))};
  if (row.starts_with(kLeaseKeyRows)) return StoredLeaseKey{.id = id, .key = rest.substr(8)};
  const std::optional<int64_t> ttl = ParseLeaseTtl(value);
  if (rest.size() != 8 || !ttl) return Malformed("a lease");
  return StoredLease{.id = id, .ttl = *ttl};
}

}  // namespace

absl::StatusOr<StoredRow> ParseStoredRow(std::string_view row, std::string_view value) {
  if (row.starts_with(kVersionRows)) return ParseVersion(row, value);
  if (row.starts_with(kEventRows)) return ParseEvent(row, value);
  if (row.starts_with(kCountRows)) {
    const std::optional<CountTree::Bucket> bucket = ParseBucket(value);
    if (!bucket) return Malformed("a count");
    return StoredCount{.separator = row.substr(1), .bucket = *bucket};
  }
  for (const std::string_view meta :
       {kCountersRow, kPurgeRow, kConfigurationRow, kFormatRow, kLeaseRows, kLeaseKeyRows, kAlarmRows, kMemberRows,
        kRemovedMemberRows, kSettingRows, kVoterChangeRows, kMemberKeyRows, kAdmissionRows, kAuthRow, kUserRows,
        kRoleRows, kArchiveRows, kMoveRows}) {
    if (row.starts_with(meta)) return ParseMeta(row, value);
  }
  return absl::DataLossError("a row of an unknown kind");
}

}  // namespace regent::storage
