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
// The name of a member's check-in changes after 100 visits (objects.h). A reader that knows no name lists the newest
// one. After that, a single get suffices, because the numbers of the last check-ins under a name tell the reader to try
// the next name, too. The writer may have failed to store those, so a visit also lists when it finds a check-in
// unchanged. A visit before a race saves that time.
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
#include "server/healing/witness/objects.h"
#include "storage/archive/bucket.h"

namespace regent::server {

struct CheckInPlan {
  uint32_t witness = 0;  // the ID of the witness
  raft::NodeId self;
  std::vector<raft::NodeId> read = {};  // the members whose check-ins to read
  uint64_t pact = 0;  // the tie-break (raft::Configuration::pact) in which to look for the own bid; 0: none
  // The entry to write as the own check-in, unless the visit has read a later own check-in. nullopt: write nothing.
  std::optional<raft::LogEnd> applied = std::nullopt;
  bool may_search = false;                           // search if none of the check-ins in `read` is found
  std::map<raft::NodeId, CheckInRecord> known = {};  // what the earlier visits have found last
  uint64_t used_number = 0;                          // CheckInResult::used_number of the last visit
};

struct CheckInResult {
  absl::Status status;                          // after a failure, the other fields have what was found until then
  std::map<raft::NodeId, CheckInRecord> found;  // the check-ins, with the one just written; malformed ones are left out
  bool has_bid = false;                         // this member's first bid for the plan's pact exists
  uint64_t used_number = 0;  // the highest number that an own check-in may have; a put that fails may still take effect
};

// Carries out one visit. Blocks on the bucket.
CheckInResult CheckIn(storage::Bucket& bucket, const CheckInPlan& plan);

}  // namespace regent::server
