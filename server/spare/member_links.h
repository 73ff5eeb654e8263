// A spare's connections to the members, and the choice of the one that gets its calls (route.h).
//
// It sends a report on each connection per election timeout (E). The answers say which members serve, and who the members are.
//
//   * A member whose connection has closed gets no new call.
//   * A member that has sent nothing for 3 E has failed.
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

#include "server/net/socket.h"
#include "server/replica/mutants.h"
#include "server/replica/spare_report.h"
#include "server/runtime/mutex.h"
#include "server/spare/member_channel.h"

namespace regent::server {

std::vector<ListedMember> ToListed(const std::vector<api::Member>& members);  // those with a key
std::vector<api::Member> ToPeers(const std::vector<ListedMember>& members);

class MemberLinks {
 public:
  static constexpr int kFailedAfter = 3;  // E
  using Channel = std::shared_ptr<MemberChannel>;

  // The functions of both structs run on the loop, and must not block.
  struct Options {
    uint64_t self = 0;                  // this node's ID
    std::vector<ListedMember> members;  // until one of them names others
    KnownHistory history;               // until a member serves with a later one
    Duration election_timeout{0};
    std::function<SpareReport()> describe;
    std::function<void(const SpareAnswer&)> on_answer = [](const SpareAnswer&) {};  // of the chosen member
    NodeMutants mutants;
  };
  struct Carrier {
    // The first report makes the connection, within `patience`, and only if the member proves to have the key.
    std::function<Channel(const SocketAddress&, const std::string& key, Duration patience)> open;
    // `done` runs on any thread. DeadlineExceeded: no answer has come.
    std::function<void(const Channel&, const SpareReport&, MonotonicTime deadline, SpareDone done)> report;
    // After each tick and each answer. `may_have_failed`: a channel may have left channels().
    std::function<void(bool may_have_failed)> on_changed = [](bool) {};
  };

  MemberLinks(Options options, Carrier carrier, Loop& loop);

  void Start();
  void SetMembers(std::vector<ListedMember> members);
  void Close();  // drops the channels. REQUIRES: the loop has stopped

  Channel ChannelForCall();  // null: no member responds
  // The last answer of the chosen member. Null: no member responds.
  std::shared_ptr<const SpareAnswer> answer();
  std::vector<ListedMember> members();  // those that respond first
  KnownHistory history();               // the latest one with which a member has served
  struct Channels {
    std::set<const MemberChannel*> open, serving;
  };
  Channels channels();
  const Options& options() const { return options_; }
  Duration age() const { return loop_.Now() - begun_; }

 private:
  struct Link {
    ListedMember member;
    Channel channel;      // null: the next report opens one
    size_t attempts = 0;  // selects the peer URL
    bool is_reporting = false;
    HistoryMark expected;  // the latest when the report was sent: any member that is up to date answers with it
    bool has_other_history = false;
    std::shared_ptr<const SpareAnswer> answer;  // the last one on this channel
    std::optional<MonotonicTime> served_at;
  };

  const Link* Choose() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool Serves(const Link& link) const;
  void CompareHistory(Link& link, const SpareAnswer& answer) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool HasLostHistory(const HistoryMark& shown) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // On the loop:
  void Tick();
  void Report(bool only_to_new);
  void OnAnswer(uint64_t member, const Channel& channel, absl::StatusOr<SpareAnswer> result);
  void Adopt(const std::vector<ListedMember>& members);

  const Options options_;
  const Carrier carrier_;
  Loop& loop_;
  const MonotonicTime begun_ = loop_.Now();
  Mutex mutex_;
  std::map<uint64_t, Link> links_ ABSL_GUARDED_BY(mutex_);  // by member
  std::string zone_ ABSL_GUARDED_BY(mutex_);
  KnownHistory history_ ABSL_GUARDED_BY(mutex_) = options_.history;
  MonotonicTime earlier_since_ ABSL_GUARDED_BY(mutex_), earlier_at_ ABSL_GUARDED_BY(mutex_);  // see HasLostHistory
  uint64_t chosen_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace regent::server
