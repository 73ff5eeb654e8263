// Lets each of two machines learn how far the cluster had got, even while the other machine is off. Both use a
// *witness*, the bucket that breaks the tie between two voters (witness.h). Each member keeps a *check-in* there: an
// object with the position of the newest log entry that the member knows to be applied (objects.h). In one periodic
// *visit*, a member reads the check-ins and writes its own. It also looks for its own first *bid* (race.h), which would
// show that it has already tried to win the current tie-break.
//
// The check-ins show that both members can use the bucket. They also keep a member from leading if its log ends below
// one of them (server/healing/history/history_guard.h). That stops a member whose disk was reset to an earlier state
// (an *old image*). It also stops the loser of a tie-break from winning it later, if the bucket has lost the bids.
//
// Members get new IDs when they are replaced, so an old image may know none of the IDs that check in today. Normally,
// the check-ins under the former IDs still stop it, but the bucket may have lost those. So a member that finds no
// check-in at its start *searches* for the check-ins of any ID, and writes the newest entry as its own check-in.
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
  uint32_t witness = 0;  // the ID of the witness
  raft::NodeId self;
  std::vector<raft::NodeId> read = {};  // the members whose check-ins to read
  uint64_t pact = 0;  // the tie-break (raft::Configuration::pact) in which to look for the own bid; 0: none
  // The entry to write as the own check-in, unless the visit has read a later own check-in. nullopt: write nothing.
  std::optional<raft::LogEnd> applied = std::nullopt;
  bool may_search = false;  // search if none of the check-ins in `read` is found
};

struct CheckInResult {
  absl::Status status;                         // after a failure, the other fields have what was found until then
  std::map<raft::NodeId, raft::LogEnd> found;  // the check-ins, with the one just written; malformed ones are left out
  bool has_bid = false;                        // this member's first bid for the plan's pact exists
};

// Carries out one visit. Blocks on the bucket.
CheckInResult CheckIn(storage::Bucket& bucket, const CheckInPlan& plan);

}  // namespace regent::server
