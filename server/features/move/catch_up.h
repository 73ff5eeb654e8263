// How the copier gets the revisions of etcd that it has missed, with bounded cost on both sides. The function blocks.
//
// etcd sends a backlog in responses of up to 1,000 revisions, and each is held as a whole. It can split them into fragments
// instead, but the time for that grows with the square of the number of events: to 15 s for a delete of 50,000 keys.
#pragma once

#include "server/features/move/move_job.h"

namespace regent::server {

enum class CatchUp : uint8_t { kWatch, kFragments, kSnapshot };

// For a watch that starts at the revision `from`.
absl::StatusOr<CatchUp> ChooseCatchUp(MoveJob& job, const SourceMember& member, int64_t from, int64_t newest);

}  // namespace regent::server
