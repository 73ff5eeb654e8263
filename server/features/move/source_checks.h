// Preflight checks for a live move, an online migration to Regent. They decide whether the etcd or kine at the
// operator's URLs can be the *source* that this cluster copies. The functions block, and change nothing on the source.
// Their errors tell the operator what to do.
#pragma once

#include <memory>

#include "server/features/move/move_job.h"

namespace regent::server {

struct IdentifiedSource {
  storage::MoveSource source;  // completed with the cluster ID, the oldest member's version, and `is_kine`
  int64_t used_bytes = 0;      // the largest database size in use among the members
};

// Finds out which server answers at the URLs of `link`, and returns its description, or an error if it cannot be a
// source. Either all URLs must lead to kine, or all must lead to voters of one etcd cluster. That cluster must have a
// supported version, must grant the credentials root's rights, and must not be this Regent cluster itself.
absl::StatusOr<IdentifiedSource> IdentifySource(MoveJob& job, const std::shared_ptr<SourceLink>& link);

// All checks for `regent move start`. Returns `given`, completed by IdentifySource. For a new move, etcd must have no
// alarm, and its data must fit into `quota_bytes`, this cluster's quota (0: none). If a move already runs, `given` must
// lead to the source of that move.
absl::StatusOr<storage::MoveSource> CheckSource(MoveJob& job, storage::MoveSource given, int64_t quota_bytes);

}  // namespace regent::server
