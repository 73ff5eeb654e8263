#include "server/startup/start/join_client.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "server/base/runtime/json_log.h"
#include "server/startup/start/joining_node.h"
#include "server/startup/start/roll_caller.h"
#include "server/transport/peer/join_requests.h"
#include "server/transport/peer/peer_urls.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kAnswerTimeout{15};  // the cluster may have to elect a leader first
constexpr std::chrono::seconds kReachTimeout{60};
constexpr std::chrono::milliseconds kBetweenAttempts{900};
constexpr std::chrono::milliseconds kBetweenPeers{200};
// In election timeouts:
constexpr int kNameFreeAfter = 13;  // see server/core/membership/join_rules.h
constexpr int kUnansweredFor = 10;
constexpr int kCloneAfter = 60;

bool IsRefusal(const absl::Status& status) { return absl::IsFailedPrecondition(status) || absl::IsNotFound(status); }

std::string WaitingText(const absl::Status& refusal) {
  if (absl::IsAborted(refusal))
    return "The cluster replaces this node's data as soon as it has not heard the node for some seconds";
  return absl::StrCat(
      "This node waits for a repair, ",
      IsRefusal(refusal)
          ? absl::StrCat("but it may have been removed, or the members need an upgrade (", refusal.message(), "). ")
          : "which needs a quorum of the other members: start them, or run regent recover on one of them. ",
      "To join with a new token instead, use regent join --move-data-aside");
}

std::vector<JoinTarget> TargetsOf(const api::Member& member) {
  std::vector<JoinTarget> targets;
  for (const PeerUrl& url : ParsePeerUrls(member.peer_urls))
    targets.push_back({.host = url.address.host, .port = url.address.port, .token = {.issuer_key = member.key}});
  return targets;
}

// Adds the target's address to the URLs of the member that has the target's key.
api::Member AlsoAt(const JoinTarget& target, api::Member member) {
  const auto is_same = [&target](const JoinTarget& one) { return one.host == target.host && one.port == target.port; };
  if (member.key == target.token.issuer_key && std::ranges::none_of(TargetsOf(member), is_same))
    member.peer_urls.push_back("https://" + ToText(SocketAddress{.host = target.host, .port = target.port}));
  return member;
}

absl::Status ReplaceKey(OwnKey& key) {
  LOG(WARNING)
      << "a member of the cluster has the same key as this machine, which is probably a copy: this machine gets "
         "a new key";
  REGENT_RETURN_IF_ERROR(key.Remove());
  return key.Ensure();
}

}  // namespace

// A member that has met no other one has only guessed its address, so this node remembers where it has reached the member.
void JoinClient::Ask(JoinTarget target, JoinRequest request, std::chrono::milliseconds timeout, JoinDone done) {
  auto on_answer = [target, done = std::move(done)](absl::StatusOr<JoinAnswer> answer) mutable {
    if (answer.ok()) {
      for (api::Member& member : answer->members) member = AlsoAt(target, member);
    }
    done(std::move(answer));
  };
  environment_.host.questions().AskToJoin(std::move(target), std::move(request), timeout, loop_, std::move(on_answer));
}

// ---- one member ----------------------------------------------------------------------------------------------------

struct JoinClient::Attempts {
  JoinTarget target;
  Retries retries = Retries::kFull;
  JoinDone done;
  MonotonicTime end;
  bool may_replace_key = false;
  // This machine may have been a member until a moment ago, under its former key. That member keeps the name until then.
  std::optional<MonotonicTime> refusable_until;
  std::string said;
  size_t referrals = 0;  // selects the peer URL
};

void JoinClient::AskWithToken(Retries retries, JoinDone done) {
  const std::optional<ClusterFile> file = ReadClusterFile(settings_.join).value_or(std::nullopt);
  if (!file.has_value()) {
    absl::StatusOr<JoinTarget> target = ReadJoinTarget(settings_);
    return target.ok() ? AskMember(*std::move(target), retries, std::move(done)) : done(target.status());
  }
  CallRoll(*file, RollTimeout(settings_, rolls_++), environment_.host.questions(), loop_,
           [this, file = *file, retries, done = std::move(done)](const RollCall& roll) mutable {
             const FoundingDecision decision = DecideOnRollCall(file, 0, {}, roll);
             if (decision.members.empty()) return done(absl::UnavailableError(decision.why));
             AskMember(decision.members[0], retries, std::move(done));
           });
}

void JoinClient::AskMember(JoinTarget target, Retries retries, JoinDone done) {
  if (const absl::Status usable = CheckJoinKey(settings_); !usable.ok()) return done(usable);
  // Without a secret, this node needs the key that it has. So does a member that asks while it runs.
  const bool may_replace_key = !target.token.secret.empty() && retries != Retries::kOnce;
  Attempt(std::make_shared<Attempts>(
      Attempts{std::move(target), retries, std::move(done), loop_.Now() + kReachTimeout, may_replace_key}));
}

// An issuer that has become a spare names a member instead. Each attempt begins at the issuer, because that member may change.
void JoinClient::Attempt(const std::shared_ptr<Attempts>& attempts) {
  const auto ask = [this, attempts](const JoinTarget& target, JoinDone done) {
    Ask(target, MakeJoinRequest(settings_, environment_.files),
        attempts->retries == Retries::kBrief ? 6 * MemberListTimeout(settings_) : kAnswerTimeout, std::move(done));
  };
  ask(attempts->target, [this, attempts, ask](absl::StatusOr<JoinAnswer> answer) {
    std::vector<JoinTarget> referred = TargetsOf(ReferralOf(answer.status()).value_or(api::Member()));
    if (referred.empty()) return OnAttempt(attempts, std::move(answer));
    JoinTarget& member = referred[attempts->referrals++ % referred.size()];
    member.token.secret = attempts->target.token.secret;
    ask(member, [this, attempts, refusal = answer.status()](absl::StatusOr<JoinAnswer> second) {
      if (absl::IsUnauthenticated(second.status())) second = refusal;  // the member has just changed its address
      OnAttempt(attempts, std::move(second));
    });
  });
}

void JoinClient::OnAttempt(const std::shared_ptr<Attempts>& attempts, absl::StatusOr<JoinAnswer> answer) {
  if (answer.ok()) {
    LOG(INFO) << "joined the cluster" << Field("cluster-id", Hexadecimal(answer->cluster_id))
              << Field("member-id", Hexadecimal(answer->member_id)) << Field("members", answer->members.size())
              << Field("role", answer->is_spare ? "spare" : "standby");
    return attempts->done(std::move(answer));
  }
  const bool replaces_key = absl::IsAlreadyExists(answer.status()) && std::exchange(attempts->may_replace_key, false);
  const bool meets_namesake =
      absl::IsAborted(answer.status()) && attempts->may_replace_key && attempts->retries == Retries::kFull;
  if (replaces_key || (meets_namesake && !attempts->refusable_until.has_value()))
    attempts->refusable_until = loop_.Now() + kNameFreeAfter * settings_.election_timeout;
  if (replaces_key) {
    const absl::Status replaced = ReplaceKey(environment_.host.key());
    return replaced.ok() ? Attempt(attempts) : attempts->done(replaced);
  }
  const std::string why(answer.status().message());
  const bool passes = (absl::IsUnavailable(answer.status()) && attempts->retries == Retries::kFull) ||
                      loop_.Now() < attempts->refusable_until.value_or(MonotonicTime::min());
  if (!passes || attempts->retries == Retries::kOnce || loop_.Now() >= attempts->end)
    return attempts->done(absl::Status(answer.status().code(), "cannot join the cluster: " + why));
  LOG_IF(WARNING, why != attempts->said) << "cannot join the cluster yet, trying again" << Field("error", why);
  attempts->said = why;
  environment_.on_obstacle(why);
  loop_.PostAfter(kBetweenAttempts, [this, attempts] { Attempt(attempts); });
}

// ---- the members in the member file --------------------------------------------------------------------------------

struct JoinClient::Round {
  MemberFile file;
  JoinRequest request;
  JoinDone done;
  size_t next_peer = 0;
  std::vector<JoinTarget> targets;  // that are left of the last peer
  absl::Status best = absl::UnavailableError("it knows no address of another member");
};

struct JoinClient::Rounds {
  MemberFile file;
  std::string why, said;
  JoinDone done;
  MonotonicTime since;  // the answers have been of the same kind
  bool was_heard = false;
};

void JoinClient::AskEachPeer(MemberFile file, const std::string& why, JoinDone done) {
  JoinRequest request = MakeJoinRequest(settings_, environment_.files);
  request.problem = why;
  AskNextPeer(std::make_shared<Round>(Round{std::move(file), std::move(request), std::move(done)}));
}

// A member with an older history would take a spare back into that one, or tell it that it was removed.
void JoinClient::AskNextPeer(const std::shared_ptr<Round>& round) {
  const MemberFile& file = round->file;
  if (round->next_peer == file.peers.size()) return round->done(round->best);
  const api::Member& peer = file.peers[round->next_peer++];
  // The address in --join may be the only one at which this node has ever reached the member.
  const absl::StatusOr<JoinTarget> given = ReadJoinTarget(settings_);
  round->targets = TargetsOf(given.ok() ? AlsoAt(*given, peer) : peer);
  if (file.role == MemberFile::Role::kMember || file.history == KnownHistory()) return AskNextUrl(round);
  const HistorySummary question{.cluster_id = file.cluster_id,
                                .origin = file.origin,
                                .node_id = file.node_id,
                                .name = settings_.name,
                                .is_spare = true,
                                .epoch = file.history.epoch};
  environment_.host.questions().AskForHistory(
      peer, question, 2 * MemberListTimeout(settings_), loop_,
      [this, round](const std::optional<HeardHistorySummary>& heard) {
        const bool is_older = heard.has_value() && IsBehind(heard->summary.epoch, round->file.history.epoch);
        is_older ? AskNextPeer(round) : AskNextUrl(round);
      });
}

void JoinClient::AskNextUrl(const std::shared_ptr<Round>& round) {
  if (round->targets.empty()) return AskNextPeer(round);
  JoinTarget target = std::move(round->targets.front());
  round->targets.erase(round->targets.begin());
  Ask(std::move(target), round->request, 6 * MemberListTimeout(settings_),
      [this, round](absl::StatusOr<JoinAnswer> answer) {
        if (answer.ok() || absl::IsAborted(answer.status())) return round->done(std::move(answer));
        if (!IsRefusal(round->best)) round->best = answer.status();
        loop_.PostAfter(kBetweenPeers, [this, round] { AskNextUrl(round); });
      });
}

void JoinClient::AskUntilAgreed(MemberFile file, const std::string& why, JoinDone done) {
  environment_.on_obstacle(why);
  BeginRound(std::make_shared<Rounds>(Rounds{std::move(file), why, why, std::move(done), loop_.Now()}));
}

void JoinClient::BeginRound(const std::shared_ptr<Rounds>& rounds) {
  AskEachPeer(rounds->file, rounds->why, [this, rounds](absl::StatusOr<JoinAnswer> answer) {
    if (answer.ok()) return rounds->done(std::move(answer));
    const bool is_heard = absl::IsAborted(answer.status());
    if (std::exchange(rounds->was_heard, is_heard) != is_heard) rounds->since = loop_.Now();
    const std::string text = absl::StrCat(rounds->why, ". ", WaitingText(answer.status()));
    LOG_IF(WARNING, text != rounds->said)
        << "waiting for a repair" << Field("reason", text) << Field("error", std::string(answer.status().message()));
    rounds->said = text;
    if (loop_.Now() - rounds->since >= (is_heard ? kCloneAfter : kUnansweredFor) * settings_.election_timeout)
      return rounds->done(is_heard ? answer.status() : absl::UnavailableError(text));
    environment_.on_obstacle(text);
    loop_.PostAfter(kBetweenPeers, [this, rounds] { BeginRound(rounds); });
  });
}

// ---- after the cluster has continued -------------------------------------------------------------------------------

struct JoinClient::Returns {
  uint64_t former_id = 0;
  ReturnDone done;
  std::vector<JoinTarget> targets;
  size_t next = 0;
  absl::Status last = absl::UnavailableError("its key is not admitted any more: run regent join");
};

void JoinClient::AskToReturn(uint64_t former_id, const std::vector<api::Member>& through, ReturnDone done) {
  if (!IsKeyed(settings_))
    return done(absl::FailedPreconditionError("the members of this cluster do not know each other by their keys"));
  const auto returns = std::make_shared<Returns>(Returns{former_id, std::move(done)});
  for (const api::Member& member : through) {
    if (member.key.empty()) continue;
    for (JoinTarget& target : TargetsOf(member)) returns->targets.push_back(std::move(target));
  }
  AskNextToReturn(returns);
}

void JoinClient::AskNextToReturn(const std::shared_ptr<Returns>& returns) {
  if (returns->next < returns->targets.size()) {
    const JoinTarget& target = returns->targets[returns->next++];
    return AskMember(target, Retries::kOnce, [this, returns, &target](const absl::StatusOr<JoinAnswer>& answer) {
      if (answer.ok()) return returns->done(ReturnRequest{returns->former_id, target});
      returns->last = answer.status();
      AskNextToReturn(returns);
    });
  }
  if (returns->targets.empty() || settings_.join.empty()) return returns->done(returns->last);
  // If the right to return has expired or was revoked, a new token helps, which regent join has written to the settings.
  AskWithToken(Retries::kOnce, [returns](const absl::StatusOr<JoinAnswer>& answer) {
    if (!answer.ok()) return returns->done(returns->last);
    returns->done(ReturnRequest{returns->former_id, returns->targets.front()});
  });
}

}  // namespace regent::server
