// The rules of history_guard.h and other_histories.h. Pure functions.
#pragma once

#include <optional>
#include <vector>

#include "raft/types.h"
#include "server/base/planted/mutants.h"
#include "server/transport/messages/known_history.h"
#include "storage/cluster/healing_records.h"

namespace regent::server {

// In place of a member's ID among the applied entries. Earlier versions skip both, like any ID that is no member's.
inline constexpr uint64_t kShownEntry = 0, kOvertakingEntry = UINT64_MAX;

// Whether no log can contain both `entry` and the entries that a store has applied. `terms`: the store's newest ones
// (storage/cluster/healing_records.h). They may reach beyond `applied`. False if they cannot tell.
bool Conflicts(const std::vector<raft::TermRun>& terms, raft::Index applied, raft::LogEnd entry);
// The same by the fingerprints of terms, which also differ where two histories have used the same terms and indices.
bool Conflicts(const std::vector<storage::TermFingerprint>& own, storage::TermFingerprint other);

// Whether a history has the entries of `span`, in a term that began at the same index. `applied`: any entry that it has.
bool Contains(const std::vector<raft::TermRun>& terms, raft::Index applied, const TermSpan& span);

struct FloorFacts {
  raft::LogEnd applied;                  // the newest entry that any member is known to have applied
  bool awaits_reports = false;           // after a start
  bool outdated = false;                 // this member's disk went back in time
  std::optional<raft::LogEnd> best_log;  // of all voters; nullopt: one of them does not respond
};

// For raft::Core::SetFloor.
raft::LogEnd ChooseFloor(const FloorFacts& facts, const NodeMutants& mutants = {});

// What this member knows about the node that has given a testimony.
struct TestimonyFacts {
  bool has_known_key = false;
  bool is_member = false;        // in this member's configuration
  bool was_left_behind = false;  // by `regent recover` in this member's history
  bool is_ready = false;         // this member: it does not replay the past
};

enum class TestimonyResult : uint8_t {
  kNothing,
  kOtherRestore,
  kLeftBehind,
  kLater,
  kLaterWithOwnLog,  // it has all of this member's entries, and knows its key. This member does not know the other as a member
  kOlder,
  kLagsOrOlder,
  kLagsOrLaterOfStranger,  // a key that this member does not know proves nothing, so it only reports the node
  kOtherRecovery,
  kLagsOrOtherRecovery
};

TestimonyResult EvaluateTestimony(const Testimony& own, const Testimony& other, const TestimonyFacts& facts);

}  // namespace regent::server
