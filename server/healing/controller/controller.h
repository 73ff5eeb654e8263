// Heals the cluster: the leader replaces lost voters with standbys. The choice of the voters is a pure function
// (server/healing/placement/choose.h). There is no list of repair steps, because a joint change replaces any set of voters with any
// other. This class only decides when to change, and safety never depends on that.
//
// E is the election timeout. member_reports.h defines "able", member_health.h "lost". Standbys are members that do not
// vote.
//
// Once a second, the leader proposes the chosen voters if all of this is true:
//   1. Healing is on, an entry of the leader's term is applied, and no change of the members is in progress.
//   2. The chosen voters are not today's voters.
//   3. A majority of today's voters is able, and so is a majority of the new ones (MayChange).
//   4. The change raises the failure tolerance, or all voters are able: optimisations wait until a failure is over.
//   5. The change raises the failure tolerance, or
//      * no client has changed the members in the last 10 E (a node that joins with a token is no such change), and
//      * there were fewer than 5 changes of voters in the last 10 minutes. Changes that follow from an operator's request
//        do not wait for that: a drain, another number of voters, more or fewer members.
//   6. For a drain or fewer voters, a majority of the new voters has reported since the other rules hold.
// No voter can be replaced often under the first part of rule 5, because a voter is lost only after 7 E, and a link counts as
// broken only after about as long.
//
// With a witness and fewer than three voters, server/healing/placement/pair.h chooses instead. Its changes wait only for rule 1, and are decided at
// every heartbeat. The leader gives its own vote away only after a new report of the other member.
//
// With healing on, the leader also removes two kinds of standbys:
//   * one that was added more than 10 minutes ago and has never run
//   * the old entry of a reinstalled machine: a lost member whose name a new one has taken over (join_rules.h), as soon as
//     the new one is able
// A machine with a key is only retired, and may return (join_rules.h). It removes no other members: that is never useful, and other systems have lost data that way.
//
// Every member runs the controller, so that a new leader knows what happened before, and the status of each member says
// what the leader does next. Times are those that this member has observed: after its start, all changes that it finds
// in the store count as new.
//
// Owner: the raft loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/contract/requests.h"
#include "server/base/runtime/awake_clock.h"
#include "server/core/replica/node_options.h"
#include "server/healing/placement/choose.h"
#include "server/healing/placement/view.h"

namespace regent::server {

class Controller {
 public:
  struct Observation {
    VotersView view;
    int tolerance = 0;     // how many more voters may fail
    bool judged = false;   // the leader has been the same for long enough to judge all members
    bool healing = false;  // the setting
    bool leads = false;    // and has applied an entry of its term
    bool settled = false;  // no change of the members is in progress or requested
    std::shared_ptr<const std::vector<api::Member>> members;
    std::shared_ptr<const std::vector<api::VotersRequest>> changes;  // of the voters, newest first
  };
  struct Actions {
    std::function<bool(const api::VotersRequest&, bool with_pact)> propose;  // false: not possible now
    std::function<void(uint64_t id)> remove;
  };
  struct Plan {
    std::vector<raft::NodeId> voters;  // empty: no change is wanted
    std::string why;
    std::string blocked_by;  // empty: the change comes next
    bool with_pact = false;
    bool needs_reports = false;  // rule 6
  };

  Controller(Loop& loop, const NodeOptions& options, std::function<Observation()> observe, Actions actions);

  // Call it at every heartbeat interval.
  void Tick();
  Plan MakePlan() { return MakePlan(observe_()); }

 private:
  void Watch(const Observation& seen);
  void WatchTolerance(const Observation& seen);
  Plan MakePlan(const Observation& seen) const;
  std::string FindBlock(const Observation& seen, const Choice& choice) const;
  bool AwaitsReports(const Observation& seen, const Plan& plan);
  void Propose(const Plan& plan);
  bool ClientChanged(const Observation& seen, const std::map<uint64_t, bool>& members) const;
  bool RemoveReplaced(const Observation& seen);
  void RemoveUnstarted(const Observation& seen);

  Loop& loop_;
  const NodeOptions& options_;
  const std::function<Observation()> observe_;
  const Actions actions_;
  MonotonicTime next_;
  AwakeClock clock_;
  Duration asleep_{0};  // in total
  std::optional<MonotonicTime> woke_at_;
  std::optional<MonotonicTime> awaits_reports_since_;

  std::optional<api::VotersRequest> newest_change_;
  std::vector<MonotonicTime> changed_at_;        // the last changes of voters, oldest first
  std::map<uint64_t, bool> members_;             // id → votes, while no change was in progress
  std::optional<MonotonicTime> client_changed_;  // when a client last changed the members
  std::map<uint64_t, MonotonicTime> unstarted_;  // standbys that have never run, and since when they are known
  std::set<uint64_t> replaced_;                  // members whose name a new one has taken over
  MonotonicTime remove_replaced_at_;             // not earlier
  std::optional<int> tolerance_;                 // as logged
};

}  // namespace regent::server
