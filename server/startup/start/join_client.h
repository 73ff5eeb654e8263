// The joining node's side of joining a cluster: asks a member to admit this node. A new node authenticates with a join
// token. A node that has belonged to the cluster before authenticates with its key pair, which the cluster still knows.
// The answer gives the node its ID and its role: member, or spare without data.
//
// Every request is idempotent: a repetition gets the same answer. The client writes nothing to disk except this node's
// key. Errors have texts for the operator, never contain the token, and have the codes of JoinCluster
// (server/transport/peer/join_cluster.h).
//
// Owner: the loop in Environment, which must be stopped before the client is destroyed. A callback `done` may run
// before the function returns.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/base/config/settings.h"
#include "server/startup/start/member_file.h"
#include "server/startup/start/returning.h"
#include "server/transport/peer/host.h"

namespace regent::server {

class JoinClient {
 public:
  struct Environment {
    const Settings& settings;
    storage::Files& files;
    Host& host;
    Loop& loop;
    // Called with the reason before the client waits for another attempt.
    std::function<void(const std::string& why)> on_obstacle = [](const std::string&) {};
  };
  enum class Retries : uint8_t {
    kOnce,   // a single attempt, for a member that is running
    kNew,    // a single attempt, for a new node that repeats it by itself
    kBrief,  // retries an unreachable cluster for a few seconds; for a node that has another way to join
    kFull,   // retries an unreachable cluster for a minute
  };

  explicit JoinClient(Environment environment) : environment_(std::move(environment)) {}

  // Asks the member whose address is in --join, with the token in that flag. With a cluster file, asks a
  // member that answers a roll call.
  void AskWithToken(Retries retries, JoinDone done);
  // Asks the member `target`. If the target has no token secret, the cluster must know this node's key.
  void AskMember(JoinTarget target, Retries retries, JoinDone done);

  // For a node that rejoins: asks the members that it remembers in `file` (member_file.h), in turn and once each, until
  // one agrees. If none agrees, `done` gets the cluster's refusal if there was one, and otherwise the error of an
  // unreachable member. `why` describes the damage to this node's data, if there is any.
  void AskEachPeer(MemberFile file, const std::string& why, JoinDone done);
  // Repeats AskEachPeer until a member agrees. Errors:
  //   Unavailable  no member has agreed for 10 election timeouts
  //   Aborted      for 60 election timeouts, the cluster has heard another process with this key, such as a clone's
  void AskUntilAgreed(MemberFile file, const std::string& why, JoinDone done);

  // AskToReturn asks a cluster that has continued without this member whether the member may join again (step 1 of
  // returning.h). `former_id` is this member's ID so far, and `through` are the members to ask.
  using ReturnDone = absl::AnyInvocable<void(absl::StatusOr<ReturnRequest>)>;
  void AskToReturn(uint64_t former_id, const std::vector<api::Member>& through, ReturnDone done);

 private:
  // The state of each series of requests.
  struct Attempts;
  struct Round;
  struct Rounds;
  struct Returns;

  void Ask(JoinTarget target, JoinRequest request, std::chrono::milliseconds timeout, JoinDone done);
  void Attempt(const std::shared_ptr<Attempts>& attempts);
  void OnAttempt(const std::shared_ptr<Attempts>& attempts, absl::StatusOr<JoinAnswer> answer);
  void AskNextPeer(const std::shared_ptr<Round>& round);
  void AskNextUrl(const std::shared_ptr<Round>& round);
  void BeginRound(const std::shared_ptr<Rounds>& rounds);
  void AskNextToReturn(const std::shared_ptr<Returns>& returns);

  const Environment environment_;
  const Settings& settings_ = environment_.settings;
  Loop& loop_ = environment_.loop;
  uint64_t rolls_ = 0;
};

}  // namespace regent::server
