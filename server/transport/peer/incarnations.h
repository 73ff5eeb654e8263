// Detects a member that has lost its data directory and starts again with its old member ID.
//
// Such a member has forgotten its votes and the entries that it acknowledged. If the cluster counted its votes, it
// could lose acknowledged writes or elect two leaders. Every data directory therefore has an incarnation, a random
// number:
//  1. A member sends its incarnation in every hello and publishes it through the log, in its row of the member list.
//     Every member that has this row refuses a hello with the same member ID and another incarnation.
//  2. Before the row exists, this process trusts the incarnation that it heard first, and includes it when another
//     process asks for the member list. It refuses other incarnations, but does not tell them to stop: the first hello
//     may have come from a process that is not the member.
//  3. A member that starts without data asks the others and does not start if they know another incarnation of it. If
//     none of them could answer, it is refused later, when it sends its hello, or finds its row in the log. It then
//     stops at once.
//
// Two cases remain undetected:
//  * A member is lost in its first minute, before the others have flushed its row to disk. Members that never heard of
//    it, or have restarted since, accept the new incarnation.
//  * A data directory is restored from a copy that is older than what the member has acknowledged.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "api/contract/requests.h"
#include "raft/types.h"
#include "server/base/runtime/mutex.h"
#include "server/transport/peer/hello.h"

namespace regent::server {

// The error message for the operator of a member whose data directory is lost.
std::string ForgotText(uint64_t member);

class Incarnations {
 public:
  // Sets the current members, with the incarnations that they have published. Forgets all other members.
  void SetMembers(const std::vector<api::Member>& members);
  // Returns the refusal for this hello, or nullopt to accept it. If no incarnation of the sender is known yet,
  // remembers the one in the hello. Accepts a hello without an incarnation, and one of a non-member.
  std::optional<Refusal> Judge(const Hello& hello);
  // Forgets the incarnation that was heard from this member, unless it is published. Judge does not remember that one
  // again, because its connection may outlive the process and be judged once more.
  void Forget(raft::NodeId member);
  // Fills in the incarnations of members that have not published theirs, as far as they were heard in a hello.
  std::vector<api::Member> Complete(std::vector<api::Member> members) const;

 private:
  struct Known {
    uint64_t incarnation = 0;  // 0: unknown
    bool published = false;
    uint64_t forgotten = 0;
  };

  mutable Mutex mutex_;
  std::map<uint64_t, Known> known_ ABSL_GUARDED_BY(mutex_);  // by member ID
};

}  // namespace regent::server
