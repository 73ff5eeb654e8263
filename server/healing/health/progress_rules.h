// A failure detector for gray failures. A member with a slow disk or a half-broken network link still sends heartbeats,
// so these rules evaluate a member by the progress of its work, compared with that of the other members. The forwarding
// of calls, leadership transfers, the choice of voters, /readyz and the status all follow the result. All functions are
// pure. E is the election timeout.
//
// A member has two kinds of work: the writes to its *log*, and everything that its *store* does for clients. A member
// is *outpaced* if a quorum of the others is known to do the same kind of work at least four times as fast. So members
// whose disks all degrade together are not outpaced, and cause no change. The diagnoses are:
//   * *Slow*: the member is outpaced, and its work shows one of two delays. Either its oldest unfinished work has
//     waited for a second. Or a run of long waits (server/core/replica/slow_waits.h) has lasted for 3 seconds and has
//     at least 3 waits. A wait is long from 100 ms for the log, and from 500 ms for the store.
//   * *Stalled*: the member is outpaced, and it hangs. It *hangs* if its oldest work has waited for 3 E, or if its raft
//     loop keeps pausing for half an E or more, which keeps it from taking part in an election.
//   * *Overloaded*: the member hangs, but is not outpaced.
//
// The *link* between two members is broken if one of them cannot connect to the other, or keeps losing its connection,
// while a third member has no such trouble. Silence does not count, because health reports can wait behind data on a
// slow link. One broken link does not tell which end is to blame, so a leader with a broken link transfers its
// leadership as a test. A member is *to blame* once it has had more broken links in the last ten minutes than each
// member at their other ends. It is *cut off* if it also has a broken link now, and reaches no leader. The choice of
// voters needs no blame: it avoids the link (server/healing/placement/choose.h).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "raft/types.h"
#include "server/core/replica/slow_waits.h"
#include "server/healing/placement/view.h"
#include "server/transport/messages/ailment.h"

namespace regent::server {

struct BrokenLinks {
  std::set<MemberLink> now;
  std::set<MemberLink> lately;  // broken now, or within the last ten minutes
};

// What the member `self` knows about its own work and about that of the other voters.
struct ProgressFacts {
  struct Waits {
    Duration oldest{0};                               // how long the oldest unfinished work has waited
    std::optional<SlowSeries> series = std::nullopt;  // the latest run of slow waits
  };
  // From the last health report of another voter.
  struct Report {
    Duration log{0};    // its median time for a durable write; 0: it has not written lately
    Duration store{0};  // its store's recent wait (store_waits.h)
    Duration age{0};    // the time since the report arrived
  };

  raft::NodeId self, leader;
  raft::Configuration configuration;
  Duration election_timeout{0};
  Waits log = {}, store = {};
  std::optional<SlowSeries> pauses = std::nullopt;  // the latest run of pauses of the raft loop
  bool lacks_committed = false;  // its log lacks committed entries, so the others have finished the write
  BrokenLinks links = {};
  std::map<raft::NodeId, Report> others = {};  // only the healthy voters ("able" in member_reports.h)
};

// Applies the rules above to the member `facts.self`.
Ailment Diagnose(const ProgressFacts& facts, MonotonicTime now);

// What one member reports about its connections to the other members.
struct Hearing {
  // The members to which its connections keep breaking, or to which it has had no connection for 3 E.
  std::vector<raft::NodeId> unreached;
  // The members from which it gets no reports, or whose connection keeps breaking. This also covers a frozen process,
  // whose connections stay open.
  std::vector<raft::NodeId> silent = {};
  bool can_tell = false;  // it has run for long enough to notice every member that is down
};
// The links that are broken at this moment. `members` has the members with a recent report.
std::set<MemberLink> FindBrokenLinks(const std::map<raft::NodeId, Hearing>& members);

// Chooses a successor for a leader with broken links: the first of `fit`, the healthy voters, that has no broken link
// now and has lately had fewer than the leader. kNobody: the leader stays, because there is no such voter or because
// the other ends of its links are to blame.
raft::NodeId FindBetterConnected(const BrokenLinks& links, raft::NodeId leader, const std::vector<raft::NodeId>& fit);

// Whether `member` is in a *triangle*: it reaches two other members, and those two reach each other. Use it to choose a
// leader. Three voters survive the failure of any one only if all three links between them work. A leader gives votes
// only to members that it reaches, so it can form such a set only if it is in a triangle.
bool IsInTriangle(const std::set<MemberLink>& broken, const std::map<raft::NodeId, Hearing>& hearings,
                  const raft::Configuration& configuration, raft::NodeId member);

}  // namespace regent::server
