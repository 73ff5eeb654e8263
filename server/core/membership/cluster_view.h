// A decoded, typed snapshot of the cluster's metadata as this member has applied it: nodes, settings, alarms and
// records of past events. Many threads need these facts, and need them consistent with each other. ReadClusterView is
// the only code of a running member that decodes the store's rows for them.
//
// A *member* holds the data and takes part in Raft. A *spare* is a node without data that can become a member. A
// *retired* node was dropped while it was unavailable, and may join again. A node's *key* identifies its public key.
//
// A published view (Directory::view) is immutable, so any thread may read it. A function that needs several facts
// should take the view once, and keep the pointer for as long as references into the view are in use.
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
#include "storage/cluster/format_row.h"
#include "storage/cluster/healing_records.h"
#include "storage/cluster/upgrade_record.h"
#include "storage/cluster/witness_record.h"
#include "storage/state/state_machine.h"

namespace regent::server {

struct ClusterView {
  // The nodes:
  std::vector<api::Member> members;                     // sorted by ID
  std::vector<storage::NodeRecord> spares;              // oldest first
  std::vector<storage::NodeRecord> retired;             // oldest first
  std::set<uint64_t> removed;                           // IDs that Raft never uses again
  std::map<std::string, uint64_t, std::less<>> owners;  // the IDs of the members and spares, by key
  std::vector<api::Admission> admissions;               // the tokens and keys that allow a node to join

  // The settings:
  storage::ClusterSettings settings;
  bool healing = false;     // whether the leader replaces failed members: settings.healing, with its default
  int64_t quota_bytes = 0;  // as the leader has set it; 0: not set. Directory::quota_bytes is the one in effect
  std::optional<storage::WitnessRecord> witness;  // the bucket that breaks the tie between two voters
  storage::ClusterFormat format;                  // of the commands in the log
  storage::UpgradeRecord upgrade;                 // when that format may rise

  // What has happened:
  std::vector<api::AlarmMember> alarms;                // the active ones, ascending
  bool has_automatic_alarm = false;                    // NOSPACE is active, and no client has raised it
  std::vector<api::IncidentRequest> incidents;         // faults such as lost writes, not yet confirmed; oldest first
  std::vector<api::VotersRequest> voter_changes;       // newest first
  std::vector<raft::TermRun> terms;                    // the first index of each recent term, ascending
  std::vector<storage::TermFingerprint> fingerprints;  // a checksum for each recent term, ascending
  KnownHistory history;                                // what nodes compare to detect a split brain

  // The ID of the member or the spare that has this key (api::Member::key); 0: none.
  uint64_t OwnerOf(std::string_view key) const;
  const storage::NodeRecord* FindSpare(uint64_t id) const;  // null: no spare has this ID
  bool IsSpare(uint64_t id) const { return FindSpare(id) != nullptr; }
  bool WasRemoved(uint64_t member) const { return removed.contains(member); }
  bool IsRetired(uint64_t member) const;  // it was removed, and may join again with its key
  bool HasIncident(uint64_t member) const;
  // `regent recover` lets one member continue alone after the quorum is lost. If that removed `member`, returns the log
  // entry from which the cluster continued.
  std::optional<raft::LogEnd> ContinuedWithout(uint64_t member) const;
};

// Call it on the loop that owns the store.
ClusterView ReadClusterView(const storage::StateMachine& store);

}  // namespace regent::server
