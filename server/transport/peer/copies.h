// Detects a member whose data directory was copied, or restored from an older copy.
//
// A copy has the member's ID, key and incarnation. If it took part in the protocol, it could vote in the original's place
// or acknowledge entries that it does not have. Every process therefore draws a random number at its start, and sends it
// in its hellos, with the last index of its log at that moment:
//  1. A process whose log ends before an index that the member has applied is refused (RefusalReason::kOlderCopy), and
//     ends. The members report their applied index to each other (MemberReport).
//  2. While one process of a member is heard from, another one is refused (RefusalReason::kCopy). When the first one
//     closes its connection or is silent for kSilent, the second may be a restart, and is accepted.
//
// The memory of this process is all there is: after a restart, it accepts the first process that connects.
//
// Owner: the transport's thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "raft/types.h"
#include "server/base/runtime/loop.h"
#include "server/transport/peer/hello.h"

namespace regent::server {

class Copies {
 public:
  // Reports arrive every second. A machine that lost its power takes longer to return.
  static constexpr Duration kSilent = std::chrono::seconds(5);

  // Returns the refusal for the hello of a member, or nullopt to accept it. Accepts a process that sends no number.
  // `may_be_outdated`: as in PeerStanding; rule 1 does not apply.
  std::optional<Refusal> Judge(const Hello& hello, MonotonicTime now, bool may_be_outdated = false);
  void OnReport(raft::NodeId from, raft::Index applied, MonotonicTime now);
  // The member closed its connection.
  void OnGone(raft::NodeId from);

 private:
  struct Process {
    uint64_t number = 0;                 // 0: none has connected
    std::optional<MonotonicTime> heard;  // nullopt: it has closed its connection
    raft::Index applied;                 // the highest that any process of this member has reported
  };

  std::map<raft::NodeId, Process> processes_;
};

}  // namespace regent::server
