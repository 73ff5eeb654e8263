// Keeps the quorum when several voters are asked to stop at the same time, for example by a rolling upgrade that does not
// wait. With healing on, a voter asks the leader before it stops, and continues to serve until it has the answer
// (E is the election timeout; member_reports.h defines "able"):
//
//   1. The leader agrees if the other able voters are a majority. It counts only those that have answered since the request,
//      and within the last E. From then on it does not count the member as able, so that a second voter gets another answer.
//   2. The member announces its stop to all members (MemberReport::stopping) and hands over its leadership.
//   3. The second voter asks again at every tick. It gets permission when the first one has returned, or when a standby
//      has taken over its vote.
//   4. If all members are to stop, waiting is of no use. The leader knows that when every running member asks for
//      permission: then it agrees at once. For 7 E after its permission, a member that has stopped may be restarting, and
//      counts as running. So if all members restart at the same time, they do so one after the other.
//
// A member stops without permission after 15 E, at most 20 s, because supervisors wait only for a limited time: Kubernetes
// kills a pod after 30 s. It does not ask at all if healing is off, if it is no voter or the only one, or if there is no
// quorum that it could keep.
//
// With a witness and fewer than three voters, even the only voter waits until another running member has taken over its vote
// (server/healing/placement/pair.h).
//
// Owner: the raft loop.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "server/core/replica/node_options.h"
#include "server/transport/messages/peer_note.h"

namespace regent::server {

inline constexpr int kStopPatience = 15;  // E
inline constexpr Duration kStopPatienceMax = std::chrono::seconds(20);

class StopPermission {
 public:
  struct Situation {
    bool healing = false;
    raft::NodeId leader;  // kNobody: unknown
    bool votes = false;   // this member, and at least one other
    bool quorum = false;  // a majority of the voters is able
  };
  struct Events {
    std::function<Situation()> look;
    std::function<bool(raft::NodeId, std::optional<MonotonicTime>)> holds_without;  // MemberViews::HoldsWithout
    std::function<void()> call_voters;                                              // sends heartbeats now
    std::function<void(raft::NodeId)> expect_stop;       // the member no longer counts as able
    std::function<std::vector<raft::NodeId>()> running;  // MemberReports::Running
  };

  // `number`: random.
  StopPermission(Loop& loop, Transport& transport, const NodeOptions& options, uint64_t number, Events events);

  // `may_stop` runs on this loop, at once or later. Call it once.
  void Await(Loop::Task may_stop);
  bool has_asked() const { return has_asked_; }
  void Tick();
  void OnRequest(raft::NodeId from, const StopRequest& request);
  void OnAnswer(const StopAnswer& answer);
  void OnMessage();  // of Raft, which may be the answer that a request waits for

 private:
  // A member repeats its request at every tick, so one that is older than E has ended.
  struct Request {
    uint64_t number = 0;
    MonotonicTime first, last;
    bool is_refused = false;  // the other able voters are no majority
    bool is_granted = false;  // neither: it waits for their answers
  };

  void Receive(raft::NodeId from, uint64_t number);
  void ForgetEnded();
  void Decide(raft::NodeId id);
  bool AllAreRefused() const;
  void Finish(const char* why);

  Loop& loop_;
  Transport& transport_;
  const NodeOptions& options_;
  const uint64_t number_;  // tells the answers to this process from those to an earlier one
  const Events events_;
  Loop::Task may_stop_;  // null: this member is not waiting
  bool has_asked_ = false;
  MonotonicTime asked_at_, had_leader_at_;
  std::map<raft::NodeId, Request> requests_;  // that this member has received as the leader
};

}  // namespace regent::server
