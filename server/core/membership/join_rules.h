// The rules for a node that wants to join the cluster. Pure functions.
//
//   1. The node has a valid token, or its key is admitted (storage/cluster/admissions.h). The secret of the cluster
//      file counts as a token that never expires.
//   2. No member has its key, except if it belongs to the node's own, unfinished join (FindUnfinishedJoin). Otherwise a
//      copied machine could act as the original.
//   3. No other member has its name. A machine that was reinstalled takes the name of its old entry, when the old member is
//      lost and has been silent for 10 election timeouts. The controller removes the old entry later (controller.h).
//   4. No other member has its peer URLs, except a silent one, whose address may have been given away.
//   5. The cluster has fewer than 300 nodes, and fewer than 15 members unless the node is a spare. Those whose name the node
//      takes over do not count. To make room, the leader *retires* the standby, or else the spare, that has been lost for the
//      longest time: it removes the node, but admits its key.
//
// Spares count as members in rules 2 and 3. A node joins as a spare if it has too little disk space, or if no copy is missing
// (server/healing/placement/placement.h). The leader makes a spare a standby by a join that replaces the spare's ID. Only rule 5 applies.
//
// A retired member asks with its key and without a token. Only rule 5 applies. If its name is taken, it gets a suffix.
//
// A member whose data is damaged or lost asks with its key and without a token. With healing on, it becomes its own
// *successor*: a new standby with the same key. The only rule is that all members with this key are lost and have been silent
// for 10 election timeouts. So a quorum commits the change without them, and refuses them from then on. The old ID counts as
// a lost voter until the controller moves its vote.
//
// The leader checks the rules when it proposes the change. Changes of members and tokens follow one another, so nothing
// that the rules depend on can change before the entry is applied. Apply checks nothing.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/requests.h"
#include "server/base/planted/mutants.h"
#include "storage/cluster/cluster_settings.h"
#include "storage/cluster/healing_records.h"

namespace regent::server {

struct JoinFacts {
  const std::vector<api::Member>& members;
  const std::vector<api::Admission>& admissions;
  std::function<bool(uint64_t id)> is_gone;  // lost, and silent for 10 election timeouts
  bool healing = false;
  std::vector<storage::NodeRecord> retired = {};
  std::vector<storage::NodeRecord> spares = {};
  uint64_t promoted = 0;  // the new ID of the spare that this leader has chosen as a standby
  storage::KnownClusterFile cluster_file = {};
};

// Whether the admission is a join token that is neither revoked nor used up. It may have expired.
inline bool IsTokenWithUsesLeft(const api::Admission& admission) {
  return admission.kind == api::AdmissionKind::kToken && !admission.revoked && admission.uses != 0;
}

// The member that was registered for the owner of this key, but has not started yet. The same node may get its answer
// again. Null: there is none.
const api::Member* FindUnfinishedJoin(const std::vector<api::Member>& members, const std::string& key);

// The newest member with the key of a node that asks without a token. Null: this is an ordinary join.
const api::Member* FindPredecessor(const std::vector<api::Member>& members, const api::MemberJoinRequest& join);

// Null: this is not the return of a retired member.
const storage::NodeRecord* FindRetired(const std::vector<storage::NodeRecord>& retired,
                                       const api::MemberJoinRequest& join);

// Null: no spare has this key.
const storage::NodeRecord* FindSpare(const std::vector<storage::NodeRecord>& spares, const std::string& key);

// "n3-5e01c7", for a machine whose name a namesake has taken.
std::string WithSuffix(const std::string& name, const std::string& key);

// The error has a text for the newcomer's operator. Aborted: the proposer's member list was too old; try again.
absl::Status CheckJoin(const JoinFacts& facts, const api::MemberJoinRequest& join, const NodeMutants& mutants);

}  // namespace regent::server
