// The pure functions with which a member detects a split brain or a disk that went back in time, and decides which
// candidates may get its vote. history_guard.h and other_histories.h gather the facts and act on the results.
//
// A *history* is a sequence of committed entries; a healthy cluster has only one. A *history summary* is a node's statement
// of which history it has (server/transport/messages/known_history.h). A *recovery* (`regent recover`) lets one member
// continue alone, and *leaves behind* the others.
#pragma once

#include <optional>
#include <vector>

#include "raft/types.h"
#include "server/base/planted/mutants.h"
#include "server/transport/messages/known_history.h"
#include "storage/cluster/healing_records.h"

namespace regent::server {

// HistoryGuard saves the newest applied entry of each member under the member's ID. It saves two other entries under
// pseudo IDs. kShownEntry labels a later configuration entry that another node has shown, and that this member lacks.
// kOvertakingEntry labels that entry once it has proved a split brain. Earlier versions of Regent skip both, like any
// ID that belongs to no member.
inline constexpr uint64_t kShownEntry = 0, kOvertakingEntry = UINT64_MAX;

// Whether `entry` belongs to another history than a store's own entries, so that no log can contain both. The store has
// applied the entries up to the index `applied`. `terms` has the first index of each of the store's newest terms
// (storage/cluster/healing_records.h), and may reach beyond `applied`. False if the terms cannot tell.
bool Conflicts(const std::vector<raft::TermRun>& terms, raft::Index applied, raft::LogEnd entry);
// Whether another member's fingerprint of a term contradicts this member's fingerprints. Fingerprints are checksums of
// commands, so they also differ where two histories have used the same terms and indices.
bool Conflicts(const std::vector<storage::TermFingerprint>& own, storage::TermFingerprint other);

// Whether the history with these `terms` has the entries of `span`, in a term that began at the same index. `applied`
// is the index of any entry that the history is known to have.
bool Contains(const std::vector<raft::TermRun>& terms, raft::Index applied, const TermSpan& span);

struct FloorFacts {
  raft::LogEnd applied;                  // the newest entry that any member is known to have applied
  bool awaits_reports = false;           // this member has just started, and still waits for the others' reports
  bool outdated = false;                 // this member's disk went back in time
  std::optional<raft::LogEnd> best_log;  // the most up-to-date log of all voters; nullopt: a voter does not respond
};

// The *floor* for raft::Core::SetFloor: no candidate whose log ends below it gets this member's vote. While the member
// must not vote at all, the floor is above every log. `mutants` are deliberate bugs for tests.
raft::LogEnd ChooseFloor(const FloorFacts& facts, const NodeMutants& mutants = {});

// What this member knows about the node that has given a history summary.
struct HistorySummaryFacts {
  bool has_known_key = false;    // the node has authenticated with a key that this member knows
  bool is_member = false;        // the node is in this member's Raft configuration
  bool was_left_behind = false;  // a recovery in this member's history has removed the node
  bool is_ready = false;         // this member (not the node) has finished catching up after its start
};

// What a history summary says about the other node. "Later" and "earlier" compare that node's last change of the members with
// this member's. With kLagsOr..., one of the two nodes may only be catching up, so the result counts only if it lasts.
enum class HistorySummaryResult : uint8_t {
  kNothing,       // no sign of a second history
  kOtherRestore,  // the node has a leader, and comes from another restore of a backup
  kLeftBehind,    // the node knows that a recovery has left this member behind
  kLater,         // the node has a later configuration with other voters
  // As kLater, and the node's history has all of this member's entries, so this member may join it again. The node
  // knows this member's key, but is not a member here.
  kLaterWithOwnLog,
  kOlder,                  // the node is in an older history, which this member's history has superseded
  kLagsOrOlder,            // the node has a leader, but lacks this member's last voters or recovery
  kLagsOrLaterOfStranger,  // as kLater, but an unknown key proves nothing, so the node is only reported
  kOtherRecovery,          // both sides have a leader, and the node has a recovery that this member lacks
  kLagsOrOtherRecovery     // as kOtherRecovery, but the node is a member here
};

// Compares `own`, this member's history summary, with `other`, that of another node.
HistorySummaryResult EvaluateHistorySummary(const HistorySummary& own, const HistorySummary& other,
                                            const HistorySummaryFacts& facts);

}  // namespace regent::server
