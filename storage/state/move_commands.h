// A live move is an online migration from a running etcd or kine, the *source*. Everything that the move changes in the
// cluster goes through Raft's log as an api::MoveRequest, which has a kind, a number and data. This file builds and
// parses those commands; moving_store.h executes them.
//
// A command may be applied long after it was proposed. So it names the state of the move that its proposer saw
// (`seen`), and fails with Aborted in any other state. Only the kinds revisions, report and evidence are exempt from
// that rule. The table shows what `number` and `data` hold for each kind of command:
//
//   kind        number              data                                        effect
//   source      MoveRecord::salt    MoveSource                                  starts a move, or replaces its URLs and
//                                                                               credentials
//   transition  the next phase      empty, or the MoveSource from now on        changes the phase
//   revisions   `after`             through:v (revision:v sub:v key:t rest:t)*  adds the source's SourceRevisions
//   compaction  the revision                                                    repeats a compaction of the source
//   leases                          (id:v ttl:v)*                               sets leases. TTL 0 removes a lease that
//                                                                               has no keys
//   users       their revision      enabled:1 (is_user:1 name:t authpb:t)*      replaces all users and roles; the roles
//                                                                               come first
//   evidence                        MoveEvidence                                stores the leader's observations
//   report                          MoveReport                                  tells what a member has forwarded
//   check       seconds in which no client may have bypassed Regent             asks the leader whether the cluster may
//                                                                               switch
//
// `:v` is a varint, `:t` a text after its length, and `:1` one byte. A revisions command has the changes above the
// revision `after`, up to and including `through`. In each change, `sub` is its order within the revision, and `rest`
// is the encoded KeyValue without the key. storage/cluster/move_rows.h defines the structs, and
// storage/cluster/move_state.h the phases. All functions are pure.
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
using LeaseTtls = std::map<int64_t, int64_t>;  // TTLs in seconds, by lease ID

// The error that refuses a move because the cluster has an archive (a continuous backup). An archive cannot run while
// the cluster copies a source.
absl::Status ErrArchiveInMove();
// Whether a cluster that has switched may return to its source. FailedPrecondition for kine, and with an archive.
absl::Status CheckWayBack(const MoveSource& source, bool has_archive);

// Builds a command of any kind from the columns of the table. The next four functions encode particular kinds.
api::MoveRequest MoveCommand(MoveKind kind, const MoveState& seen, int64_t number, std::string data = "");
api::MoveRequest TransitionCommand(const MoveState& seen, MovePhase to);
api::MoveRequest RevisionsCommand(const SourceRevisions& revisions);
api::MoveRequest LeasesCommand(const MoveState& seen, const LeaseTtls& changes);
api::MoveRequest UsersCommand(const MoveState& seen, const api::AuthState& users);

// Returns the command format (storage/disk/formats.h) that all members need for this command. The command that makes
// kine the source needs kKineFormat, so the cluster already has that format for the rest of that move.
uint8_t FormatOfMove(const api::MoveRequest& command);

// Each function parses the data of one kind of command. nullopt: the data is malformed.
std::optional<SourceRevisions> RevisionsIn(const api::MoveRequest& command);
std::optional<LeaseTtls> LeasesIn(const api::MoveRequest& command);
std::optional<api::AuthState> UsersIn(const api::MoveRequest& command);

}  // namespace regent::storage
