// Parses any row of the store, for inspection: malformed rows are errors and do not end the process. keys.h lists the
// kinds of rows; the file that writes a value also parses it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "api/contract/types.h"
#include "raft/types.h"
#include "storage/cluster/format_row.h"
#include "storage/engine/keys.h"
#include "storage/mvcc/compaction.h"
#include "storage/mvcc/counters.h"
#include "storage/mvcc/event_row.h"
#include "storage/mvcc/key_counts.h"
#include "storage/state/auth_rows.h"

namespace regent::storage {

struct StoredVersion {
  std::string key;
  Position position;
  std::string_view rest;  // fields 2 to 6 of the KeyValue; empty: a tombstone
};
struct StoredEvent {
  Position position;
  EventRecord record;
};
struct StoredCount {
  std::string_view separator;
  CountTree::Bucket bucket;
};
struct StoredLease {
  api::LeaseId id;
  int64_t ttl = 0;
};
struct StoredLeaseKey {
  api::LeaseId id;
  std::string_view key;
};

struct StoredMember {
  api::Member member;
  bool removed = false;  // then only the id is set
};

struct StoredMemberKey {
  api::Member member;  // only id, key and replaces are set
};

struct StoredVoterChange {
  uint64_t index = 0;  // of its log entry
  api::VotersRequest change;
};

struct StoredUser {
  std::string_view name;
  api::User user;
};
struct StoredRole {
  std::string_view name;
  api::Role role;
};

// Without their values, which may be secrets.
struct StoredArchive {
  std::string_view part;  // as ArchiveRowName
};
struct StoredMove {
  std::string_view part;
};

using StoredRow =
    std::variant<StoredVersion, StoredEvent, StoredCount, Counters, PurgeProgress, raft::Entry, StoredLease,
                 StoredLeaseKey, api::AlarmMember, StoredMember, ClusterFormat, api::SettingRequest, StoredVoterChange,
                 StoredMemberKey, api::Admission, StoredAuth, StoredUser, StoredRole, StoredArchive, StoredMove>;

// Views in the result point into `row` and `value`. DataLoss if the store would not write such a row.
absl::StatusOr<StoredRow> ParseStoredRow(std::string_view row, std::string_view value);

}  // namespace regent::storage
