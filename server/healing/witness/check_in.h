// One visit to the witness: a member reads check-ins, looks for its first bid, and writes its own check-in (objects.h).
//
// The check-ins show that both members can use the bucket. They also hold back a member whose log ends below one of them
// (server/healing/history/history_guard.h): an old image, or a loser whose bucket has lost the bids.
//
// An old image may know none of the IDs that check in today. The check-ins of the former IDs hold it back, unless the bucket has lost
// them. So a member that finds no check-in at its start *searches* for those of any ID, and writes the newest as its own.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "raft/types.h"
#include "storage/archive/bucket.h"

namespace regent::server {

struct CheckInPlan {
  uint32_t witness = 0;
  raft::NodeId self;
  std::vector<raft::NodeId> read = {};  // whose check-ins
  uint64_t pact = 0;                    // 0: it looks for no bid
  std::optional<raft::LogEnd> applied =
      std::nullopt;  // to write, unless it has read a later own check-in; nullopt: nothing
  bool may_search = false;
};

struct CheckInResult {
  absl::Status status;                         // after a failure, the rest is what it had found until then
  std::map<raft::NodeId, raft::LogEnd> found;  // a malformed check-in is missing
  bool has_bid = false;
};

// Blocks.
CheckInResult CheckIn(storage::Bucket& bucket, const CheckInPlan& plan);

}  // namespace regent::server
