// What a member does when its cluster has continued without it, by `regent recover` on another member. The others refuse
// its connections and name the entry from which they continued.
//
// If this member has no newer entry, its data is of no use any more: it may move the data aside and join again. Otherwise
// it keeps its data and stays out, because the recovered part may be the smaller side of a network partition. Then this
// member belongs to the healthy majority, and its newer entries may be acknowledged writes.
//
//   A cluster of n1, n2 and n3 is cut into n1 and {n2, n3}. An operator recovers n1. Then the network heals, and n1 refuses
//   n2 and n3.
//     * n2 and n3 follow a leader: they ignore the refusals, even if nothing was written since the cut.
//     * n2 and n3 restart at the same time, and have no leader for a while. Their logs are newer than that of n1, so they
//       keep them, elect a leader and continue.
//
//   n2 and n3 fail, an operator recovers n1, and then both start again, as after a power failure. They are a majority of the
//   old cluster. So they must give up their data before their first election: otherwise, they would continue beside n1, and
//   both sides would acknowledge writes.
//
// No committed entry can be lost this way: a log that is not newer than that of n1 contains no committed entry which n1
// lacks (leader completeness and log matching, as for a vote).
//
// Owner: the raft loop.
#pragma once

#include <functional>
#include <optional>

#include "raft/types.h"
#include "server/core/replica/node_options.h"

namespace regent::server {

class LeftBehind {
 public:
  struct Refused {
    raft::NodeId by;
    raft::LogEnd continued_from;
    bool by_spare = false;
  };

  LeftBehind(Loop& loop, const NodeOptions& options) : loop_(loop), options_(options), leaderless_since_(loop.Now()) {}

  // A member has refused this one, because its cluster continued without it.
  void OnRefused(const Refused& refused);
  // `log`: the last entry that is durable here. Reports WasLeftBehind if the data may be given up.
  void Tick(bool has_leader, raft::LogEnd log);
  // The member that continued the cluster without this one, as far as it is known; kNobody: none, or this member has a
  // leader.
  raft::NodeId continued_by() const { return continued_by_; }
  // That node is a spare, and no member has said the same lately. So the recovered cluster may be lost.
  bool is_told_by_spare() const { return is_told_by_spare_; }

 private:
  void StayOut(const Refused& refused, raft::LogEnd log);

  Loop& loop_;
  const NodeOptions& options_;
  MonotonicTime leaderless_since_;
  bool had_leader_ = false;             // since the start
  std::optional<Refused> refused_;      // while there is no leader
  std::optional<MonotonicTime> acted_;  // at most once a minute
  raft::NodeId continued_by_;
  bool is_told_by_spare_ = false;
  MonotonicTime member_counts_until_;
};

}  // namespace regent::server
