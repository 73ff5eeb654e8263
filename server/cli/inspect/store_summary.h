// Counts the rows of a store and compares the result with the store's own counters.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/cli/inspect/findings.h"
#include "server/cli/inspect/summary.h"
#include "storage/state/stored_row.h"

namespace regent::server {

class StoreSummary {
 public:
  // Must be called for each row in the order of the store: events, meta rows, counts, versions.
  void Add(const storage::StoredRow& row);

  // Reports inconsistencies. Call it after the last row.
  void Judge(const std::string& store, Findings& findings) const;
  void Describe(Summary& summary) const;

 private:
  void Count(const storage::StoredVersion& version);
  void Count(const storage::StoredEvent& event);
  void Count(const storage::StoredCount& count);
  void Count(const storage::Counters& counters) { counters_ = counters; }
  void Count(const storage::PurgeProgress& progress) { purge_ = progress; }
  void Count(const raft::Entry&) {}
  void Count(const storage::StoredLease&) { ++leases_; }
  void Count(const storage::StoredLeaseKey&) { ++lease_keys_; }
  void Count(const api::AlarmMember& alarm);
  void Count(const storage::StoredMember&) { ++members_; }
  void Count(const storage::ClusterFormat&) {}
  void Count(const api::SettingRequest&) {}
  void Count(const storage::StoredVoterChange&) {}
  void Count(const storage::StoredMemberKey&) {}
  void Count(const api::Admission&) {}
  void Count(const storage::StoredAuth&) {}
  void Count(const storage::StoredUser&) {}
  void Count(const storage::StoredRole&) {}
  void Count(const storage::StoredArchive&) {}
  void Count(const storage::StoredMove&) {}

  std::optional<storage::Counters> counters_;
  storage::PurgeProgress purge_;
  std::vector<std::string> alarms_;
  uint64_t events_ = 0;
  uint64_t leases_ = 0;
  uint64_t lease_keys_ = 0;
  uint64_t members_ = 0;  // including removed members
  uint64_t buckets_ = 0;
  uint64_t versions_ = 0;
  uint64_t tombstones_ = 0;
  uint64_t unfinished_ = 0;         // versions above the store's revision
  uint64_t keys_counted_ = 0;       // keys according to the count rows
  uint64_t keys_seen_ = 0;          // keys according to the version rows
  std::optional<std::string> key_;  // the latest key seen
};

}  // namespace regent::server
