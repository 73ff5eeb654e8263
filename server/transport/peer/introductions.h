// Learns of members that joined the cluster while this member was away.
//
// A member that returns knows only the members in its own store. If a newer one now leads, this member would refuse its
// connection, and never learn of it, because only leaders send log entries. So when an unknown process presents itself as
// a member, this member asks a member that it knows for the list, and adds the members that it did not know. Removed
// members stay removed. It asks at most once a second, and each time another member.
//
// Owner: the loop in Environment.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "server/base/runtime/loop.h"
#include "server/transport/peer/hello.h"
#include "server/transport/peer/options.h"
#include "server/transport/peer/questions.h"

namespace regent::server {

class Introductions {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(1);

  struct Environment {
    uint64_t self = 0;  // this member's ID
    Loop& loop;
    // `done` runs on the loop. An answer from another cluster is an error.
    std::function<void(const api::Member&, Questions::MembersDone done)> ask;
    std::function<bool(uint64_t member)> was_removed;
    // Receives all known members after each change: those of SetMembers, and the introduced ones.
    std::function<void(const std::vector<api::Member>&)> on_members;
    PeerMutants mutants = {};
  };

  explicit Introductions(Environment environment) : environment_(std::move(environment)) {}

  // Sets the members that this member knows from its own log and store.
  void SetMembers(std::vector<api::Member> members);
  // A process with an unknown ID tried to connect as a member of this cluster. From any thread.
  void OnUnknownPeer();

 private:
  void Ask();
  void OnAnswer(const absl::StatusOr<ClusterMembers>& answer);
  void Announce();

  const Environment environment_;
  std::vector<api::Member> members_;
  std::vector<api::Member> introduced_;
  bool asking_ = false;
  MonotonicTime next_at_;  // time from which the next question is allowed
  size_t asked_ = 0;       // number of questions
  size_t unanswered_ = 0;  // consecutive
};

}  // namespace regent::server
