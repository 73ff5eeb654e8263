// Health checking and load balancing for a node that forwards its clients' calls, such as a spare (a node without
// data). The class keeps a connection, or *link*, to every member, and chooses the member that gets new calls
// (route.h).
//
// The health check is a *report* (SpareReport), which the node sends on each link once per election timeout (E), and
// more often while calls wait. The answer says whether that member *serves*, that is, is healthy and has a leader, and
// lists the current members.
//
//   * A member whose connection has closed gets no new call.
//   * After Start, the node waits up to E / 2 for the first answers of all members before it gives calls to a member
//     that does not serve. A better member may still answer, and not every call can fail over later.
//   * A member that has sent nothing for E / 2 after a report, or for four round trips if that is longer, is *silent*.
//     After 3 E, the member has failed, and its calls end.
//   * To avoid the stale side of a split brain, each answer includes the member's *history* (KnownHistory): mainly the
//     last change of the member list that it has applied. The node remembers the latest history of any serving member.
//     A member whose history is older and has other voters gets no new call, and its list of members is ignored. Nor
//     does a member get new calls if it has continued alone through `regent recover` while a member that it dropped
//     still serves.
//
// Threads: any. Stop the loop before the object is destroyed.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/base/net/socket.h"
#include "server/base/planted/mutants.h"
#include "server/base/runtime/mutex.h"
#include "server/transport/forward/channel.h"
#include "server/transport/forward/route.h"
#include "server/transport/messages/spare_report.h"

namespace regent::server {

// Convert between api::Member and ListedMember, the form in which answers list the members. ToListed omits members
// without a public key.
std::vector<ListedMember> ToListed(const std::vector<api::Member>& members);
std::vector<api::Member> ToPeers(const std::vector<ListedMember>& members);

class MemberLinks {
 public:
  static constexpr int kFailedAfter = 3;  // in election timeouts

  // The functions run on the loop, and must not block.
  struct Options {
    uint64_t self = 0;                  // this node's ID
    std::vector<ListedMember> members;  // the initial list, until a member answers with another
    KnownHistory history;               // the initial history, until a member serves with a later one
    Duration election_timeout{0};
    std::function<SpareReport()> describe;  // produces this node's report
    // Gets the chosen member's answers.
    std::function<void(const SpareAnswer&)> on_answer = [](const SpareAnswer&) {};
    NodeMutants mutants;  // bugs that tests plant
    // This node, if it is a member with data. It then is a candidate, too, and may be the best one for its own calls.
    std::optional<ListedMember> own = std::nullopt;
  };
  // The member that gets new calls.
  struct Target {
    uint64_t member = 0;
    std::shared_ptr<Channel> channel;  // null: no member responds
    Service service = Service::kNone;
    uint64_t applied = 0;  // the member's applied index, for idempotency keys; 0: writes get none
    bool is_own = false;   // the member is this node
  };

  // `on_changed` runs on the loop, after each tick and each answer.
  MemberLinks(OpenMemberChannel open, Loop& loop, std::function<void()> on_changed)
      : open_(std::move(open)), loop_(loop), on_changed_(std::move(on_changed)) {}

  // Starts the reports. Call it before the functions below, and again only after Stop.
  void Start(Options options);
  // Ends all calls, and drops the channels. Call it on the loop, or after the loop has stopped.
  void Stop();
  void SetMembers(std::vector<ListedMember> members);  // replaces the list of members
  void Hurry();                                        // sends the reports now, unless Hurry has just done so

  Target Choose();
  std::map<const Channel*, Service> services();  // how well the member on each channel serves
  // Whether a member other than this node has served within the last 3 E.
  bool HasOtherServedLately();
  // The last answer of the chosen member. Null: no member responds.
  std::shared_ptr<const SpareAnswer> answer();
  std::vector<ListedMember> members();  // the members that respond come first
  KnownHistory history();               // the latest history with which a member has served
  SpareReport Describe();               // the result of Options::describe
  Duration age();                       // the time since Start

 private:
  struct Link {
    ListedMember member;
    std::shared_ptr<Channel> channel = nullptr;  // null: the next report opens one
    size_t attempts = 0;                         // counts the opened channels, and selects the peer URL
    std::optional<MonotonicTime> asked_at = {};  // when the unanswered report was sent
    Duration round_trip{0};
    // The latest known epoch when the report was sent. A member that is up to date does not answer with an earlier one.
    ConfigurationEpoch expected;
    bool has_other_history = false;
    std::shared_ptr<const SpareAnswer> answer;  // the last answer on this channel
    std::optional<MonotonicTime> served_at;
  };

  const Link* ChooseLink() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Service ServiceOf(const Link& link) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool AwaitsFirstAnswers() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool HasServedLately(const Link& link) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CompareHistory(Link& link, const SpareAnswer& answer) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool HasLostHistory(const ConfigurationEpoch& shown) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // On the loop:
  void Tick(uint64_t run);
  void Report(bool only_to_new);
  void OnAnswer(uint64_t member, const std::shared_ptr<Channel>& channel, absl::StatusOr<SpareAnswer> result);
  void Adopt(const std::vector<ListedMember>& members);

  const OpenMemberChannel open_;
  Loop& loop_;
  const std::function<void()> on_changed_;
  Mutex mutex_;
  Options options_;                            // changes under the mutex, and only in Start
  uint64_t runs_ ABSL_GUARDED_BY(mutex_) = 0;  // counts Start and Stop
  MonotonicTime begun_ ABSL_GUARDED_BY(mutex_), hurried_at_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, Link> links_ ABSL_GUARDED_BY(mutex_);  // by member
  std::string zone_ ABSL_GUARDED_BY(mutex_);
  KnownHistory history_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime earlier_since_ ABSL_GUARDED_BY(mutex_), earlier_at_ ABSL_GUARDED_BY(mutex_);  // see HasLostHistory
  uint64_t chosen_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace regent::server
