// The cluster's own state as applied on this member, at one moment: its members, settings and records, with types.
// ReadClusterView is the only code of a running member that decodes the store's rows for it.
//
// A published view (Directory::view) is immutable, so any thread may read it. Take it once in a function that needs several
// facts, and keep the pointer for as long as references into it are in use.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "api/contract/requests.h"
#include "api/contract/results.h"
#include "raft/types.h"
#include "server/transport/messages/known_history.h"
#include "storage/cluster/cluster_settings.h"
#include "storage/cluster/healing_records.h"
#include "storage/cluster/witness_record.h"
#include "storage/state/state_machine.h"

namespace regent::server {

struct ClusterView {
  // The nodes:
  std::vector<api::Member> members;                     // by ID
  std::vector<storage::NodeRecord> spares;              // oldest first
  std::vector<storage::NodeRecord> retired;             // oldest first
  std::set<uint64_t> removed;                           // IDs that Raft never uses again
  std::map<std::string, uint64_t, std::less<>> owners;  // the members and spares, by key
  std::vector<api::Admission> admissions;               // who may join

  // The settings:
  storage::ClusterSettings settings;
  bool healing = false;     // settings.healing, with its default
  int64_t quota_bytes = 0;  // as the leader has set it; 0: not set. Directory::quota_bytes has the one in effect
  std::optional<storage::WitnessRecord> witness;

  // What has happened:
  std::vector<api::AlarmMember> alarms;                // the active ones, ascending
  bool has_automatic_alarm = false;                    // NOSPACE is active, and no client has raised it
  std::vector<api::IncidentRequest> incidents;         // that no operator has confirmed; oldest first
  std::vector<api::VotersRequest> voter_changes;       // newest first
  std::vector<raft::TermRun> terms;                    // ascending
  std::vector<storage::TermFingerprint> fingerprints;  // likewise
  KnownHistory history;

  // The member or the spare that has this key (api::Member::key); 0: none.
  uint64_t OwnerOf(std::string_view key) const;
  const storage::NodeRecord* FindSpare(uint64_t id) const;  // null: no spare has this ID
  bool IsSpare(uint64_t id) const { return FindSpare(id) != nullptr; }
  bool WasRemoved(uint64_t member) const { return removed.contains(member); }
  bool IsRetired(uint64_t member) const;  // it was removed, and may join again with its key
  bool HasIncident(uint64_t member) const;
  // If `regent recover` removed the member: the last entry of the member that continued the cluster.
  std::optional<raft::LogEnd> ContinuedWithout(uint64_t member) const;
};

// Call it on the loop that owns the store.
ClusterView ReadClusterView(const storage::StateMachine& store);

}  // namespace regent::server
