// The first entry of a cluster's log, and the initial state of the Raft core.
//
// Every initial member of a cluster writes the same entry 1 of term 1, with the configuration and the list of members.
// The entry counts as committed: nobody campaigns for term 1, so no other entry can ever have index 1.
#pragma once

#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "raft/options.h"
#include "server/core/replica/node_options.h"
#include "server/core/replica/settling.h"
#include "storage/log/log_store.h"
#include "storage/state/state_machine.h"

namespace regent::server {

inline constexpr raft::Index kBootstrapIndex{1};

// The jump after a loss of writes if the revision cannot follow the clock (storage/mvcc/clock_revision.h).
inline constexpr int64_t kRevisionsSkipped = 1'000'000'000;

// An entry with the first configuration and its members.
raft::Entry MakeBootstrapEntry(const std::vector<api::Member>& members, raft::Index index);

// Writes the entry to a new log and updates `recovered` to match. Does nothing if the log has entries.
absl::Status WriteBootstrapEntry(storage::LogStore& log, const std::vector<api::Member>& members,
                                 storage::RecoveredLog* recovered);

// The members named by the command in a configuration entry: the initial members of the cluster, or the member to add.
// The transport must connect to them before the entry is applied, because it may not be committed without them.
// NamedMember::index of a member that NodeOptions::joining names, not an entry.
inline constexpr raft::Index kToldWhenJoining{UINT64_MAX};
struct NamedMember {
  raft::Index index;  // of the configuration entry
  api::Member member;
};
std::vector<NamedMember> MembersNamedIn(const raft::Entry& configuration);

// The members of the newest configuration that log and store hold, for a look before a node runs.
absl::StatusOr<std::vector<api::Member>> StoredMembers(storage::LogStore& log, const storage::StateMachine& store,
                                                       const storage::RecoveredLog& recovered);

// DataLoss if the log lacks entries that the store has applied, or begins after the store's applied index.
absl::Status CheckAgainstStore(raft::Index applied, const storage::RecoveredLog& recovered);

struct NodeStart {
  raft::CoreStart core;
  ShownBefore shown;
  std::vector<NamedMember> named;  // by entries not applied yet, or by NodeOptions::joining
};

// Reads log and store. DataLoss if they contradict each other. If neither holds a configuration, the core starts with
// the one that a joining member was given (NodeOptions::joining), or else with this member alone.
absl::StatusOr<NodeStart> MakeNodeStart(const NodeSeams& seams, const NodeOptions& options,
                                        const storage::RecoveredLog& recovered);

}  // namespace regent::server
