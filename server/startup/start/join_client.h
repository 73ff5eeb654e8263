// Asks a cluster for a place in it: with a token, or with the key that the cluster knows. Every question is safe to repeat, and
// then gets the same answer. Nothing is written but this node's key.
//
// Errors have texts for the operator, never contain the token, and have the codes of JoinCluster.
//
// Owner: the loop in Environment, which must be stopped before the applicant is destroyed. `done` may run within the call.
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
    std::function<void(const std::string& why)> on_obstacle = [](const std::string&) {};  // before it waits
  };
  enum class Retries : uint8_t {
    kOnce,   // for a member that runs
    kBrief,  // for a node that has another way into a cluster: an unreachable one gets a few seconds
    kFull,   // tries an unreachable cluster for a minute
  };

  explicit JoinClient(Environment environment) : environment_(std::move(environment)) {}

  // Asks the member that --join names.
  void AskWithToken(Retries retries, JoinDone done);
  // The same with a given target. If it has no secret, the cluster must know this node's key.
  void AskMember(JoinTarget target, Retries retries, JoinDone done);

  // Asks the members in the file once, until one agrees. An answer of the cluster counts for more than a member that cannot
  // be reached. `why` names the damage, if there is one.
  void AskEachPeer(MemberFile file, const std::string& why, JoinDone done);
  // Repeats that. Errors:
  //   Unavailable  no member has agreed for 10 election timeouts
  //   Aborted      for 60 election timeouts, the cluster has heard another process with this key
  void AskUntilAgreed(MemberFile file, const std::string& why, JoinDone done);

  // Step 1 of returning.h. `through`: members of the cluster that has continued without this one.
  using ReturnDone = absl::AnyInvocable<void(absl::StatusOr<ReturnRequest>)>;
  void AskToReturn(uint64_t former_id, const std::vector<api::Member>& through, ReturnDone done);

 private:
  // The state of each series of questions.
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
};

}  // namespace regent::server
