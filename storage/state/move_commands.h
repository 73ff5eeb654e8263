// The commands of a live move (api::MoveRequest). Each names the state that its author saw. Except for revisions, reports and
// evidence, it is Aborted in any other.
//
//   kind        number                data                                        effect
//   source      the salt              MoveSource                                  starts a move, or replaces URLs and credentials
//   transition  the next phase        empty, or the MoveSource from now on        by move_state.h
//   revisions   `after`               through:v (revision:v sub:v key:t rest:t)*  storage/mvcc/source_revisions.h
//   compaction  the revision
//   leases                            (id:v ttl:v)*                               TTL 0 removes a lease that has no keys
//   users       their revision        enabled:1 (is_user:1 name:t authpb:t)*      replaces all; roles come first
//   evidence                          MoveEvidence
//   report                            MoveReport
//   check       seconds without a direct write                                    asks the leader whether the cluster may switch
//
// All functions are pure. storage/cluster/move_rows.h explains the notation.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "api/contract/auth_state.h"
#include "api/contract/requests.h"
#include "storage/cluster/move_rows.h"
#include "storage/mvcc/source_revisions.h"

namespace regent::storage {

using MoveKind = api::MoveRequest::Kind;
using LeaseTtls = std::map<int64_t, int64_t>;  // by ID

absl::Status ErrArchiveInMove();
// Whether a cluster that serves may go back.
absl::Status CheckWayBack(const MoveSource& source, bool has_archive);

api::MoveRequest MoveCommand(MoveKind kind, const MoveState& seen, int64_t number, std::string data = "");
api::MoveRequest TransitionCommand(const MoveState& seen, MovePhase to);
api::MoveRequest RevisionsCommand(const SourceRevisions& revisions);
api::MoveRequest LeasesCommand(const MoveState& seen, const LeaseTtls& changes);
api::MoveRequest UsersCommand(const MoveState& seen, const api::AuthState& users);

// Of formats.h. Once kine is the source, all later commands of that move can rely on kKineFormat.
uint8_t FormatOfMove(const api::MoveRequest& command);

// nullopt: malformed.
std::optional<SourceRevisions> RevisionsIn(const api::MoveRequest& command);
std::optional<LeaseTtls> LeasesIn(const api::MoveRequest& command);
std::optional<api::AuthState> UsersIn(const api::MoveRequest& command);

}  // namespace regent::storage
