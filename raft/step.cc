// Core::Step: handles each message according to the role, and changes the role.
#include <utility>
#include <variant>

#include "raft/check.h"
#include "raft/core.h"
#include "raft/planted_bug.h"
#include "raft/quorum.h"
#include "raft/state.h"

namespace regent::raft {
namespace {

bool FromLeader(const MessageBody& body) {
  return std::holds_alternative<AppendRequest>(body) || std::holds_alternative<Heartbeat>(body) ||
         std::holds_alternative<InstallSnapshot>(body) || std::holds_alternative<ReadIndexReply>(body) ||
         std::holds_alternative<TimeoutNow>(body);
}

}  // namespace

void Core::Step(Message message) {
  State& state = *state_;
  if (message.to != id() || message.from == id() || message.from == kNobody) return;  // no correct sender does this
  state.changed = true;
  if (const auto* request = std::get_if<PreVoteRequest>(&message.body))
    return state.OnPreVoteRequest(message, *request);
  if (const auto* reply = std::get_if<PreVoteReply>(&message.body)) return state.OnPreVoteReply(message, *reply);
  if (message.term < state.node.term()) return state.OnLowerTerm(message);
  if (message.term > state.node.term()) {
    const auto* request = std::get_if<VoteRequest>(&message.body);
    if (request != nullptr && !request->leadership_transfer && state.IgnoresCandidates()) return;
    state.BecomeFollower(message.term, FromLeader(message.body) ? message.from : kNobody);
  }
  state.Dispatch(std::move(message));
}

void Core::State::Dispatch(Message message) {
  const NodeId from = message.from;
  if (FromLeader(message.body)) {
    HeardLeader(from);
    auto& follower = std::get<Follower>(role);
    if (auto* append = std::get_if<AppendRequest>(&message.body)) {
      follower.OnAppend(node, from, std::move(*append));
    } else if (const auto* heartbeat = std::get_if<Heartbeat>(&message.body)) {
      follower.OnHeartbeat(node, from, *heartbeat);
    } else if (const auto* read = std::get_if<ReadIndexReply>(&message.body)) {
      follower.OnReadIndexReply(node, from, *read);
    } else if (const auto* snapshot = std::get_if<InstallSnapshot>(&message.body)) {
      follower.OnInstallSnapshot(node, from, *snapshot);
    } else if (node.MayCampaign()) {  // TimeoutNow
      BecomeCandidate(Reason::kLeadershipTransfer);
    }
    return;
  }
  if (const auto* request = std::get_if<VoteRequest>(&message.body)) return OnVoteRequest(from, *request);
  if (const auto* reply = std::get_if<VoteReply>(&message.body)) return OnVoteReply(from, *reply);

  // The remaining messages are for the leader of this term. They may arrive after it has stepped down.
  auto* leader = std::get_if<Leader>(&role);
  if (leader == nullptr) return;
  if (const auto* accepted = std::get_if<AppendAccepted>(&message.body))
    leader->OnAppendAccepted(node, from, *accepted);
  if (const auto* rejected = std::get_if<AppendRejected>(&message.body))
    leader->OnAppendRejected(node, from, *rejected);
  if (const auto* reply = std::get_if<HeartbeatReply>(&message.body)) leader->OnHeartbeatReply(node, from, *reply);
  if (const auto* read = std::get_if<ReadIndexRequest>(&message.body)) {
    // If reads_max is reached, the request is dropped, and the follower retries after an election timeout.
    [[maybe_unused]] const bool added = leader->AddRead(node, LeaderReads::Remote{.node = from, .round = read->round});
  }
}

// A message from the leader of the current term: a candidate becomes a follower, and a follower restarts its election
// timer.
void Core::State::HeardLeader(NodeId leader) {
  RAFT_CHECK(!std::holds_alternative<Leader>(role), node.id.value, leader.value, node.term().value);  // two leaders
  if (!std::holds_alternative<Follower>(role)) BecomeFollower(node.term(), leader);
  auto& follower = std::get<Follower>(role);
  RAFT_CHECK(follower.leader == kNobody || follower.leader == leader, node.id.value, leader.value,
             follower.leader.value, node.term().value);
  if (follower.leader == kNobody) {
    follower.leader = leader;
    follower.patience_ticks = node.RandomElectionTicks();
  }
  follower.silent_ticks = 0;
  follower.suspects_leader = false;
}

// True if, to this node's knowledge, a leader is active. A leader with check_quorum counts itself: it would have
// stepped down without a quorum.
bool Core::State::IgnoresCandidates() const {
  if (const auto* follower = std::get_if<Follower>(&role)) return follower->Sticky(node);
  return std::holds_alternative<Leader>(role) && node.options.check_quorum;
}

bool Core::State::StoresVote() const {
  return CurrentLeader() == kNobody && node.durability.current().vote != kNobody && !node.durability.HardStateDurable();
}

// The reply tells a stale sender the current term. Without it, a node with a higher term could stay without a leader
// forever: it ignores the leader of the lower term, and that leader never learns that it has to be replaced.
void Core::State::OnLowerTerm(const Message& message) {
  if (PLANTED(node.mutants.silent_to_lower_terms)) return;
  if (const auto* append = std::get_if<AppendRequest>(&message.body)) {
    node.SendWhenDurable(message.from, AppendRejected{.rejected = append->prev_index});
  } else if (std::holds_alternative<Heartbeat>(message.body)) {
    node.SendWhenDurable(message.from, HeartbeatReply{});
  } else if (std::holds_alternative<VoteRequest>(message.body)) {
    node.SendWhenDurable(message.from, VoteReply{.granted = false});
  }
}

// Does not change this node. The sender's term does not matter.
void Core::State::OnPreVoteRequest(const Message& message, const PreVoteRequest& request) {
  const bool stale = request.campaign_term <= node.term();
  if (stale && PLANTED(node.mutants.silent_to_lower_terms)) return;
  if (!stale && IgnoresCandidates()) return;
  // The answer would leave together with this node's vote, and depose the leader that the vote elects.
  if (!stale && StoresVote()) return;
  const bool granted = !stale && node.LogIsUpToDate(request.last_index, request.last_term);
  node.SendWhenDurable(message.from, PreVoteReply{.campaign_term = request.campaign_term, .granted = granted});
}

void Core::State::OnPreVoteReply(const Message& message, const PreVoteReply& reply) {
  if (message.term > node.term()) return BecomeFollower(message.term, kNobody);
  auto* candidate = std::get_if<PreCandidate>(&role);
  if (candidate == nullptr || reply.campaign_term.value != node.term().value + 1) return;
  switch (candidate->OnReply(node, message.from, reply.granted)) {
    case VoteOutcome::kWon:
      return BecomeCandidate(Reason::kTimeout);
    case VoteOutcome::kLost:
      return BecomeFollower(node.term(), kNobody);
    case VoteOutcome::kPending:
      return;
  }
}

void Core::State::OnVoteRequest(NodeId from, const VoteRequest& request) {
  auto* follower = std::get_if<Follower>(&role);
  const NodeId vote = node.durability.current().vote;
  const bool free = vote == from || (vote == kNobody && follower != nullptr && follower->leader == kNobody) ||
                    (PLANTED(node.mutants.vote_twice) && follower != nullptr);
  const bool granted = free && node.LogIsUpToDate(request.last_index, request.last_term);
  if (granted) {
    node.durability.Vote(from);
    if (follower != nullptr) follower->silent_ticks = 0;
  }
  node.SendWhenDurable(from, VoteReply{.granted = granted});
}

void Core::State::OnVoteReply(NodeId from, const VoteReply& reply) {
  if (auto* late = std::get_if<PreCandidate>(&role); late != nullptr && !late->real_votes.empty()) {
    late->real_votes.emplace(from, reply.granted);
    if (node.Count(late->real_votes) == VoteOutcome::kWon) BecomeLeader();
    return;
  }
  auto* candidate = std::get_if<Candidate>(&role);
  if (candidate == nullptr) return;
  switch (candidate->OnReply(node, from, reply.granted)) {
    case VoteOutcome::kWon:
      return BecomeLeader();
    case VoteOutcome::kLost:
      return BecomeFollower(node.term(), kNobody);
    case VoteOutcome::kPending:
      return;
  }
}

NodeId Core::State::CurrentLeader() const {
  if (const auto* follower = std::get_if<Follower>(&role)) return follower->leader;
  return std::holds_alternative<Leader>(role) ? node.id : kNobody;
}

void Core::State::LeaveRole() {
  std::vector<ReadId> failed;
  if (auto* follower = std::get_if<Follower>(&role)) failed = follower->reads.FailAll();
  if (auto* leader = std::get_if<Leader>(&role)) failed = leader->FailReads();
  node.pending.reads_failed.insert(node.pending.reads_failed.end(), failed.begin(), failed.end());
}

void Core::State::BecomeFollower(Term term, NodeId leader) {
  // A follower keeps its election timer when the term changes. Otherwise a node that only hears from losing candidates
  // would never campaign itself.
  const auto* before = std::get_if<Follower>(&role);
  const Follower next{.leader = leader,
                      .silent_ticks = before != nullptr ? before->silent_ticks : 0,
                      .patience_ticks = before != nullptr ? before->patience_ticks : node.RandomElectionTicks(),
                      .reads = {}};
  LeaveRole();
  if (term > node.term()) node.durability.EnterTerm(term);
  role = next;
}

void Core::State::Campaign() {
  if (node.options.pre_vote && !node.IsQuorumWith(node.id)) {
    BecomePreCandidate();
  } else {
    BecomeCandidate(Reason::kTimeout);
  }
}

void Core::State::BecomePreCandidate() {
  LeaveRole();
  PreCandidate next{.votes = {}, .ticks = 0, .patience_ticks = node.RandomElectionTicks(), .real_votes = {}};
  if (auto* candidate = std::get_if<Candidate>(&role)) next.real_votes = std::move(candidate->votes);
  if (auto* before = std::get_if<PreCandidate>(&role)) next.real_votes = std::move(before->real_votes);
  role = std::move(next);
  std::get<PreCandidate>(role).Ask(node);
}

void Core::State::BecomeCandidate(Reason reason) {
  LeaveRole();
  node.durability.EnterTerm(Term{node.term().value + 1});
  node.durability.Vote(node.id);
  role = Candidate{.votes = {},
                   .ticks = 0,
                   .patience_ticks = node.RandomElectionTicks(),
                   .leadership_transfer = reason == Reason::kLeadershipTransfer};
  std::get<Candidate>(role).Ask(node);
}

void Core::State::BecomeLeader() {
  LeaveRole();
  role = Leader(node);
}

}  // namespace regent::raft
