// Evaluates a member by its progress, not by its heartbeats. Forwarding, the hand-over, the choice of voters, /readyz and the status
// all follow this evaluation. All functions are pure. E is the election timeout.
//
// A member has two kinds of work: writes of its *log*, and everything that its *store* does for clients. It is slow if
//   * its oldest work of a kind has waited for a second, or
//   * for 3 seconds, and at least 3 times, that work was slow (server/core/replica/slow_waits.h),
// and if a quorum of the others is known to be at least four times as fast. Members that are all slow together change nothing.
// From 3 E on, a slow member is stalled, and any other one is overloaded. So is one whose raft loop keeps pausing for half an E or more,
// because it cannot take part in an election.
//
// A link is broken if one of its members cannot connect to the other, or keeps losing its connection, while a third member has no such
// trouble. Silence does not count, because reports can wait behind data on a thin link.
// A broken link does not tell which end is to blame. So a leader with a broken link hands over, and a member is cut off once more
// of its links have broken than of its partners'. The choice of voters needs no blame: it avoids the link (server/healing/placement/choose.h).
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
  std::set<MemberLink> lately;  // with those
};

struct ProgressFacts {
  struct Waits {
    Duration oldest{0};
    std::optional<SlowSeries> series = std::nullopt;
  };
  struct Report {
    Duration log{0};                // as MemberReport::step
    std::optional<Duration> store;  // as ReportProgress::store_wait; nullopt: of an older version
    Duration age{0};
  };

  raft::NodeId self, leader;
  raft::Configuration configuration;
  Duration election_timeout{0};
  Waits log = {}, store = {};
  std::optional<SlowSeries> pauses = std::nullopt;  // of the raft loop
  bool lacks_committed = false;                     // in its log, so the others have finished the write
  BrokenLinks links = {};
  std::map<raft::NodeId, Report> others = {};  // only those that are able
};

Ailment Diagnose(const ProgressFacts& facts, MonotonicTime now);

struct Hearing {
  std::vector<raft::NodeId> unreached;    // as in ReportProgress
  std::vector<raft::NodeId> silent = {};  // as in ReportDetails; the connections of a frozen process stay open
  bool can_tell = false;                  // it has run for long enough to miss every member that is off
};
// `members`: those with a recent report.
std::set<MemberLink> FindBrokenLinks(const std::map<raft::NodeId, Hearing>& members);

// The first of `fit` with whom the leader's broken links would do no harm; kNobody: the leader stays.
raft::NodeId FindBetterConnected(const BrokenLinks& links, raft::NodeId leader, const std::vector<raft::NodeId>& fit);

// Whether the member reaches two others that reach each other. A leader gives votes only to members that it reaches, so three voters
// can be highly available only under such a leader.
bool IsInTriangle(const std::set<MemberLink>& broken, const std::map<raft::NodeId, Hearing>& hearings,
                  const raft::Configuration& configuration, raft::NodeId member);

}  // namespace regent::server
