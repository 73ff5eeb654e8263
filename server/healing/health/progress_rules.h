// A failure detector for gray failures. A member with a slow disk or a half-broken network link still sends heartbeats,
// so these rules evaluate a member by the progress of its work, compared with that of the other members. The forwarding
// of calls, leadership transfers, the choice of voters, /readyz and the status all follow the result. All functions are
// pure. E is the election timeout.
//
// A member has two kinds of work: the writes to its *log*, and everything that its *store* does for clients. The member
// is *slow* if a quorum of the others is known to be at least four times as fast, and
//   * its oldest work of one kind has waited for a second, or
//   * that kind of work has been slow for 3 seconds, and at least 3 times (server/core/replica/slow_waits.h).
// So members that are all slow together cause no change. When the oldest work has waited for 3 E, the member is
// *stalled* if the others are that much faster, and *overloaded* if they are not. The same holds for a member whose
// raft loop keeps pausing for half an E or more, because it cannot take part in an election.
//
// The *link* between two members is broken if one of them cannot connect to the other, or keeps losing its connection,
// while a third member has no such trouble. Silence does not count, because health reports can wait behind data on a
// slow link. A broken link does not tell which end is to blame. So a leader with a broken link transfers its
// leadership, and a member counts as *cut off* only once it has had more broken links than each member at their other
// ends. The choice of voters needs no blame: it avoids the link (server/healing/placement/choose.h).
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
    Duration log{0};                // its median time for a durable write; 0: it has not written lately
    std::optional<Duration> store;  // its store's recent wait (store_waits.h); nullopt: it runs an older version
    Duration age{0};                // the time since the report arrived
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

// Whether `member` reaches two other members that reach each other. A leader makes only those members voters that it
// reaches, so three voters can be highly available only under such a leader.
bool IsInTriangle(const std::set<MemberLink>& broken, const std::map<raft::NodeId, Hearing>& hearings,
                  const raft::Configuration& configuration, raft::NodeId member);

}  // namespace regent::server
