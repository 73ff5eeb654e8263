// Disaster recovery: one member continues the cluster alone after all others are lost for good. There are two ways to
// request it:
//
//   --force-new-cluster  as in etcd. The other members can never return.
//   regent recover       The others may return, and clients notice the loss: the revision jumps, and all earlier ones
//                        are compacted (storage/mvcc/clock_revision.h). Otherwise a client could continue from a
//                        revision which only a lost member had, and which now means something else.
//
// This works on the data directory of a stopped member, before its node is created. It appends one batch to the log:
// entries that remove the other members, each with a configuration in which only this member votes. The
// entries have a new term, for which this member first votes for itself. Afterwards the log is like any other. The node
// finds the configuration in it, elects itself, commits the entries and forgets the other members, whose ids are never
// used again. If one of them was not lost after all, the members that it contacts refuse it, because it was removed.
//
// Crash behaviour: the vote for the new term is harmless alone, and the batch is found whole or not at all. So after a
// crash the recovery is complete or can be repeated. Repeating a complete one changes nothing.
//
// Every entry that this member holds counts as committed. The member cannot tell the entries that were acknowledged to
// clients from the others. So a write with an unknown outcome may turn out to have happened, but no acknowledged write
// that reached this member is lost. (etcd discards the entries above the last commit index that it saved.)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "server/core/membership/bootstrap.h"
#include "storage/log/log_store.h"
#include "storage/state/state_machine.h"

namespace regent::server {

// What `regent recover` adds.
struct Recovery {
  std::string version;  // of this program: the cluster's command format may have to rise
  int64_t unix_seconds = 0;
};

// Whether another node or a witness has shown this member a later history (server/healing/history/history_guard.h). Then even a member
// that is alone already must begin a new term.
enum class LaterHistory : uint8_t { kNone, kShown };

// `self`: this member, in case the store does not list it yet. Returns the ids of the members removed, and updates
// `recovered` to match. FailedPrecondition, with a message for the operator, if this member has no data or was removed.
absl::StatusOr<std::vector<uint64_t>> ForceNewCluster(storage::LogStore& log, const storage::StateMachine& store,
                                                      const api::Member& self, storage::RecoveredLog* recovered,
                                                      const std::optional<Recovery>& recovery = std::nullopt,
                                                      LaterHistory later = LaterHistory::kNone);

}  // namespace regent::server
