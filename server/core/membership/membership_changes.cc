#include "server/core/membership/membership_changes.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "api/contract/errors.h"
#include "api/contract/hexadecimal.h"
#include "glog/logging.h"
#include "raft/configuration.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/find_member.h"
#include "server/core/membership/join_rules.h"
#include "server/transport/messages/join_limits.h"
#include "storage/state/command.h"

namespace regent::server {
namespace {

constexpr size_t kRequestsMax = 100;
constexpr Duration kHealthInterval = std::chrono::seconds(5);  // etcd's: healthy means connected for this long
constexpr uint64_t kPromotionLagMax = 1000;                    // entries behind the leader

using Nodes = std::vector<raft::NodeId>;

bool Contains(const Nodes& nodes, uint64_t id) {
  return std::find(nodes.begin(), nodes.end(), raft::NodeId{id}) != nodes.end();
}

size_t QuorumOf(size_t voters) { return voters / 2 + 1; }

// Computes the configuration that the request leads to.
struct Target {
  raft::Configuration configuration;

  raft::Configuration operator()(const api::MemberAddRequest& add) {
    const bool learns = add.is_learner || configuration.voters.size() == 1;
    (learns ? configuration.learners : configuration.voters).push_back({add.id});
    if (!learns) configuration.pact = 0;
    return configuration;
  }
  raft::Configuration operator()(const api::MemberJoinRequest& join) {
    if (!join.as_spare) configuration.learners.push_back({join.id});
    return configuration;
  }
  raft::Configuration operator()(const api::MemberRemoveRequest& remove) {
    std::erase(configuration.voters, raft::NodeId{remove.id});
    std::erase(configuration.learners, raft::NodeId{remove.id});
    if (configuration.voters.size() != 2) configuration.pact = 0;
    return configuration;
  }
  raft::Configuration operator()(const api::MemberPromoteRequest& promote) {
    std::erase(configuration.learners, raft::NodeId{promote.id});
    configuration.voters.push_back({promote.id});
    configuration.pact = 0;
    return configuration;
  }
  raft::Configuration operator()(const api::VotersRequest& request) {
    Nodes members = configuration.voters;
    members.insert(members.end(), configuration.learners.begin(), configuration.learners.end());
    raft::Configuration target;
    for (const raft::NodeId member : members) {
      const bool votes = std::find(request.ids.begin(), request.ids.end(), member.value) != request.ids.end();
      (votes ? target.voters : target.learners).push_back(member);
    }
    return target;
  }
  template <typename Other>
  raft::Configuration operator()(const Other&) {
    return configuration;
  }
};

}  // namespace

MembershipChanges::MembershipChanges(const NodeSeams& seams, const NodeOptions& options, RaftDriver& driver,
                                     Applier& applier, std::function<Known()> known)
    : loop_(seams.raft_loop),
      options_(options),
      metrics_(seams.metrics),
      transport_(seams.transport),
      driver_(driver),
      applier_(applier),
      known_(std::move(known)) {}

void MembershipChanges::Add(MembershipRequest request) {
  absl::StatusOr<storage::Command> command = storage::DecodeCommand(request.command);
  if (!command.ok()) return Refuse(request, command.status());
  if (waiting_.size() >= kRequestsMax) return Refuse(request, api::ErrTooManyRequests());
  const MonotonicTime deadline =
      request.proposal.has_value() ? request.proposal->deadline : loop_.Now() + options_.request_timeout();
  waiting_.push_back({std::move(request), std::move(command->body), loop_.Now(), deadline});
  Advance();
}

void MembershipChanges::Advance() {
  if (std::exchange(advancing_, true)) return;  // a proposal calls this function again
  const MonotonicTime now = loop_.Now();
  while (!waiting_.empty()) {
    Waiting& first = waiting_.front();
    if (first.deadline <= now) {
      Refuse(first.request, api::ErrTimeout());
    } else if (!Try(first)) {
      break;
    }
    waiting_.pop_front();
  }
  if (waiting_.empty()) PromoteAwaited();
  advancing_ = false;
}

void MembershipChanges::PromoteAwaited() {
  if (driver_.role() != raft::Role::kLeader || !Settled()) return;
  const Known known = known_();  // keeps the list while the apply loop publishes a newer one
  for (const api::Member& member : known.cluster->members) {
    if (!member.awaits_vote || !Contains(driver_.configuration().learners, member.id) || !CaughtUp(member.id)) continue;
    MembershipRequest promote{.command = storage::EncodeCommand({.body = api::MemberPromoteRequest{.id = member.id}}),
                              .from = raft::kNobody};
    raft::Configuration target = Target{driver_.configuration()}(api::MemberPromoteRequest{.id = member.id});
    if (driver_.ProposeConfiguration(std::move(target), promote)) {
      LOG(INFO) << "promoting a new member that has caught up: it votes from now on"
                << Field("member-id", Hexadecimal(member.id));
    }
    return;  // one change at a time
  }
}

bool MembershipChanges::ProposeVoters(const api::VotersRequest& voters, uint64_t pact) {
  if (driver_.role() != raft::Role::kLeader || !Idle()) return false;
  MembershipRequest request{.command = storage::EncodeCommand({.body = voters}), .from = raft::kNobody};
  raft::Configuration target = Target{driver_.configuration()}(voters);
  target.pact = pact;
  return driver_.ProposeConfiguration(std::move(target), request);
}

void MembershipChanges::FailAll(const absl::Status& why) {
  for (Waiting& waiting : std::exchange(waiting_, {})) Refuse(waiting.request, why);
}

// If true, known_() returns the members of the newest configuration.
bool MembershipChanges::Settled() const {
  return !driver_.configuration().joint() && driver_.configuration_index() <= applier_.applied();
}

bool MembershipChanges::Try(Waiting& waiting) {
  if (driver_.role() != raft::Role::kLeader) {
    Refuse(waiting.request, api::ErrLeaderChanged());
    return true;
  }
  if (!Settled()) return false;
  absl::Status broken = absl::OkStatus();
  const Known known = known_();
  ChooseRole(known, waiting);
  if (const auto* add = std::get_if<api::MemberAddRequest>(&waiting.body)) broken = Check(known, *add);
  if (const auto* join = std::get_if<api::MemberJoinRequest>(&waiting.body)) broken = Check(known, *join);
  if (const auto* remove = std::get_if<api::MemberRemoveRequest>(&waiting.body)) broken = Check(known, *remove);
  if (const auto* promote = std::get_if<api::MemberPromoteRequest>(&waiting.body)) broken = Check(known, *promote);
  const bool joins = std::holds_alternative<api::MemberJoinRequest>(waiting.body);
  if (joins && absl::IsResourceExhausted(broken) && MakeRoom(known)) return false;
  const bool promotes = std::holds_alternative<api::MemberPromoteRequest>(waiting.body);
  if (!broken.ok()) {
    if (promotes) metrics_.server_learner_promote_failures.With({std::string(broken.message())}).Increment();
    Refuse(waiting.request, broken);
    return true;
  }
  raft::Configuration target = std::visit(Target{driver_.configuration()}, waiting.body);
  if (AwaitsAnswers(known, waiting, target)) return false;
  const bool proposed = driver_.ProposeConfiguration(std::move(target), waiting.request);
  if (promotes && proposed) metrics_.server_learner_promote_successes.Increment();
  return proposed;
}

// The connection to a machine without power stays open for seconds, and a change that needs that voter could never be committed.
bool MembershipChanges::AwaitsAnswers(const Known& known, const Waiting& waiting,
                                      const raft::Configuration& target) const {
  if (!options_.strict_reconfiguration || target.voters == driver_.configuration().voters) return false;
  const auto has_answered = [&](raft::NodeId id) { return known.has_answered(id, waiting.arrived); };
  return static_cast<size_t>(std::ranges::count_if(target.voters, has_answered)) < QuorumOf(target.voters.size());
}

// A node that replaces another one gets a copy in any case. The controller removes the surplus.
void MembershipChanges::ChooseRole(const Known& known, Waiting& waiting) {
  auto* const join = std::get_if<api::MemberJoinRequest>(&waiting.body);
  if (join == nullptr || join->as_spare || join->replaces != 0 || !known.has_enough_copies()) return;
  join->as_spare = true;
  storage::Command command = *storage::DecodeCommand(waiting.request.command);
  command.body = *join;
  waiting.request.command = storage::EncodeCommand(command);
}

bool MembershipChanges::MakeRoom(const Known& known) {
  const std::optional<api::MemberRemoveRequest> removal = known.make_room();
  if (!removal.has_value()) return false;
  MembershipRequest request{.command = storage::EncodeCommand({.body = *removal}), .from = raft::kNobody};
  if (driver_.ProposeConfiguration(Target{driver_.configuration()}(*removal), request)) {
    LOG(INFO) << "retiring a lost node, because another one needs its place"
              << Field("member", NameOf(known.cluster->members, removal->id));
  }
  return true;
}

void MembershipChanges::Refuse(MembershipRequest& request, absl::Status why) {
  if (request.proposal.has_value()) return request.proposal->done(std::move(why));
  transport_.Tell(request.from, WriteRefused{.sequence = request.sequence, .why = std::move(why)});
}

// ---- the rules -----------------------------------------------------------------------------------------------------

// A learner does not affect the quorum, and a replacement is needed exactly when other members are down. So strict
// reconfiguration does not concern a join.
absl::Status MembershipChanges::Check(const Known& known, const api::MemberJoinRequest& join) const {
  if (known.cluster->WasRemoved(join.id)) return absl::AbortedError("the ID belonged to a removed member");
  const ClusterView& cluster = *known.cluster;
  return CheckJoin({cluster.members, cluster.admissions, known.is_gone, cluster.healing, cluster.retired,
                    cluster.spares, known.promoted, cluster.settings.cluster_file},
                   join, options_.mutants);
}

absl::Status MembershipChanges::Check(const Known& known, const api::MemberAddRequest& add) const {
  const api::Member* const own = FindMember(known.cluster->members, options_.member_id);
  // Until an added member has published its key, any key is accepted for it (server/transport/peer/member_keys.h). etcd does the same
  // with --peer-auto-tls, but a cluster that heals itself trusts the keys of its members.
  if (own != nullptr && !own->key.empty() && (known.cluster->healing || options_.self_healing)) {
    return absl::FailedPreconditionError(
        "regent: this cluster heals itself, and its members know each other by their keys: use regent join (run regent "
        "token on a "
        "member to get the command)");
  }
  if (options_.strict_reconfiguration) {
    if (!add.is_learner && !EnoughStarted(known, {.more = 1})) return api::ErrMemberNotEnoughStarted();
    // The new member counts as a voter that is down, even if it is a learner. A cluster of one voter may always grow.
    const size_t voters = driver_.configuration().voters.size();
    if (voters > 1 && ConnectedVoters() < QuorumOf(voters + 1)) return api::ErrUnhealthy();
  }
  if (known.cluster->WasRemoved(add.id)) return api::ErrMemberNotFound();
  if (FindMember(known.cluster->members, add.id) != nullptr) return api::ErrMemberExists();
  for (const api::Member& member : known.cluster->members) {
    for (const std::string& url : add.peer_urls) {
      const bool taken = std::find(member.peer_urls.begin(), member.peer_urls.end(), url) != member.peer_urls.end();
      if (taken) return api::ErrPeerUrlExists();
    }
  }
  if (known.cluster->healing)
    return known.cluster->members.size() >= kMembersMax ? api::ErrTooManyLearners() : absl::OkStatus();
  const int64_t learners = std::count_if(known.cluster->members.begin(), known.cluster->members.end(),
                                         [](const api::Member& member) { return member.is_learner; });
  if (add.is_learner && learners >= options_.learners_max) return api::ErrTooManyLearners();
  return absl::OkStatus();
}

absl::Status MembershipChanges::Check(const Known& known, const api::MemberRemoveRequest& remove) const {
  const Nodes& voters = driver_.configuration().voters;
  const bool votes = Contains(voters, remove.id);
  if (known.cluster->IsSpare(remove.id)) return remove.becomes_spare ? api::ErrMemberNotFound() : absl::OkStatus();
  if (votes && remove.becomes_spare) return api::ErrMemberNotLearner();
  if (options_.strict_reconfiguration && votes) {
    if (!EnoughStarted(known, {.but_not = remove.id})) return api::ErrMemberNotEnoughStarted();
    // Removing a member that is down does not reduce the number of healthy voters.
    const bool down = remove.id != options_.member_id && !transport_.ConnectedSince({remove.id}).has_value();
    if (!down && ConnectedVoters() - 1 < QuorumOf(voters.size() - 1)) return api::ErrUnhealthy();
  }
  if (known.cluster->WasRemoved(remove.id) || !raft::IsMember(driver_.configuration(), {remove.id})) {
    return api::ErrMemberNotFound();
  }
  if (votes && voters.size() == 1) return api::ErrMemberNotEnoughStarted();
  return absl::OkStatus();
}

absl::Status MembershipChanges::Check(const Known& known, const api::MemberPromoteRequest& promote) const {
  if (!raft::IsMember(driver_.configuration(), {promote.id})) return api::ErrMemberNotFound();
  if (Contains(driver_.configuration().voters, promote.id)) return api::ErrMemberNotLearner();
  if (!CaughtUp(promote.id)) return api::ErrLearnerNotReady();
  // The learner counts as started, because it has caught up.
  const bool enough = EnoughStarted(known, {.but_not = promote.id, .more = 1, .more_started = 1});
  return options_.strict_reconfiguration && !enough ? api::ErrMemberNotEnoughStarted() : absl::OkStatus();
}

// A fixed number of entries. A share of the log, which etcd uses, would allow a large lag when the log is long.
bool MembershipChanges::CaughtUp(uint64_t id) const {
  if (PLANTED(options_.mutants.promote_unready)) return true;
  const std::vector<raft::PeerStatus> peers = driver_.peers();
  const auto peer = std::find_if(peers.begin(), peers.end(), [&](const auto& one) { return one.id.value == id; });
  const bool reached =
      peer != peers.end() && peer->match != raft::Index{} && transport_.ConnectedSince({id}).has_value();
  return reached && !peer->needs_snapshot && peer->match.value + kPromotionLagMax >= driver_.commit();
}

// True if the voters that have started form a quorum of the voters after the change.
bool MembershipChanges::EnoughStarted(const Known& known, VoterChange change) const {
  size_t voters = change.more, started = change.more_started;
  for (const api::Member& member : known.cluster->members) {
    if (member.is_learner || member.id == change.but_not) continue;
    ++voters;
    if (!member.name.empty()) ++started;
  }
  if (voters == 0) return false;  // the last voter must stay
  if (change.more == 1 && change.more_started == 0 && started == 1 && voters == 2)
    return true;  // one voter may grow to two, otherwise it never could
  return started >= QuorumOf(voters);
}

bool MembershipChanges::ConnectedLately(raft::NodeId id) const {
  if (id.value == options_.member_id) return true;
  const std::optional<MonotonicTime> since = transport_.ConnectedSince(id);
  return since.has_value() && *since + kHealthInterval <= loop_.Now();
}

size_t MembershipChanges::ConnectedVoters() const {
  const Nodes& voters = driver_.configuration().voters;
  return static_cast<size_t>(
      std::count_if(voters.begin(), voters.end(), [this](raft::NodeId id) { return ConnectedLately(id); }));
}

}  // namespace regent::server
