// A node's connections to the members, and the choice of the one that gets its calls (route.h).
//
// It sends a report on each connection per election timeout (E), and more often while calls wait. The answers say which members
// serve, and who the members are.
//
//   * A member whose connection has closed gets no new call.
//   * One that does not serve gets none while the first answers of others are due, for at most E / 2. Not every call can move on later.
//   * A member that has sent nothing for E / 2 after a report is silent. After 3 E, it has failed, and its calls end.
//   * A member whose history is behind the latest one that has served gets no new call, and its list of members is ignored.
//     Nor does a member that `regent recover` has separated from members that still serve.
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

std::vector<ListedMember> ToListed(const std::vector<api::Member>& members);  // those with a key
std::vector<api::Member> ToPeers(const std::vector<ListedMember>& members);

class MemberLinks {
 public:
  static constexpr int kFailedAfter = 3;  // E

  // The functions run on the loop, and must not block.
  struct Options {
    uint64_t self = 0;                  // this node's ID
    std::vector<ListedMember> members;  // until one of them names others
    KnownHistory history;               // until a member serves with a later one
    Duration election_timeout{0};
    std::function<SpareReport()> describe;
    std::function<void(const SpareAnswer&)> on_answer = [](const SpareAnswer&) {};  // of the chosen member
    NodeMutants mutants;
    std::optional<ListedMember> own = std::nullopt;  // of a member with data, which may serve its own calls best
  };
  struct Target {
    uint64_t member = 0;
    std::shared_ptr<Channel> channel;  // null: no member responds
    Service service = Service::kNone;
    uint64_t applied = 0;  // as in SpareAnswer
    bool is_own = false;
  };

  // `on_changed` runs on the loop, after each tick and each answer.
  MemberLinks(OpenMemberChannel open, Loop& loop, std::function<void()> on_changed)
      : open_(std::move(open)), loop_(loop), on_changed_(std::move(on_changed)) {}

  // Not while it runs. Call the first one before the functions below.
  void Start(Options options);
  // Ends all calls, and drops the channels. On the loop, or when that has stopped.
  void Stop();
  void SetMembers(std::vector<ListedMember> members);
  void Hurry();  // reports now, unless it has just done so

  Target Choose();
  std::map<const Channel*, Service> services();
  bool HasOtherServedLately();
  // The last answer of the chosen member. Null: no member responds.
  std::shared_ptr<const SpareAnswer> answer();
  std::vector<ListedMember> members();  // those that respond first
  KnownHistory history();               // the latest one with which a member has served
  SpareReport Describe();
  Duration age();

 private:
  struct Link {
    ListedMember member;
    std::shared_ptr<Channel> channel = nullptr;  // null: the next report opens one
    size_t attempts = 0;                         // selects the peer URL
    std::optional<MonotonicTime> asked_at = {};  // of the report that is on its way
    Duration round_trip{0};
    ConfigurationEpoch expected;  // the latest when the report was sent: any member that is up to date answers with it
    bool has_other_history = false;
    std::shared_ptr<const SpareAnswer> answer;  // the last one on this channel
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
  Options options_;                            // changes under the mutex, and only while it does not run
  uint64_t runs_ ABSL_GUARDED_BY(mutex_) = 0;  // counts Start and Stop
  MonotonicTime begun_ ABSL_GUARDED_BY(mutex_), hurried_at_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, Link> links_ ABSL_GUARDED_BY(mutex_);  // by member
  std::string zone_ ABSL_GUARDED_BY(mutex_);
  KnownHistory history_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime earlier_since_ ABSL_GUARDED_BY(mutex_), earlier_at_ ABSL_GUARDED_BY(mutex_);  // see HasLostHistory
  uint64_t chosen_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace regent::server
