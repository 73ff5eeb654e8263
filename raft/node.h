// The state that a node has in every role. The roles (follower.h, candidate.h, leader.h) work on it; only Core::State
// (state.h) changes the role.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "raft/apply.h"
#include "raft/check.h"
#include "raft/configuration.h"
#include "raft/durability.h"
#include "raft/log.h"
#include "raft/membership.h"
#include "raft/message.h"
#include "raft/options.h"
#include "raft/output.h"
#include "raft/planted_bug.h"
#include "raft/quorum.h"
#include "raft/random.h"
#include "raft/types.h"

namespace regent::raft {

struct Node {
  NodeId id;
  CoreOptions options;
  CoreMutants mutants;
  Membership membership;
  Log log;
  Durability durability;
  ApplyQueue apply;
  Index commit;
  Random random;
  uint64_t read_round;    // the last round number used in a ReadIndexRequest
  Output pending;         // messages, fetches, snapshots and reads collected since the last TakeOutput
  LogEnd floor{};         // see Core::SetFloor
  Index held_by_all{};    // see Core::SetHeldByAll
  uint64_t won_pact = 0;  // see Core::Win

  Term term() const { return durability.current().term; }

  // As in quorum.h, with this node's win.
  NodeId winner() const {
    const uint64_t pact = membership.current().pact;
    return pact != 0 && (won_pact == pact || (won_pact != 0 && PLANTED(mutants.win_counts_for_next_pact))) ? id
                                                                                                           : kNobody;
  }
  uint64_t Reached(const std::function<uint64_t(NodeId)>& value_of) const {
    if (winner() == id && PLANTED(mutants.win_counts_for_both_halves)) return value_of(id);
    return ReachedByQuorum(membership.current(), value_of, winner());
  }
  VoteOutcome Count(const std::map<NodeId, bool>& votes) const {
    return CountVotes(membership.current(), votes, winner());
  }
  bool IsQuorumWith(NodeId other) const {
    return Reached([&](NodeId voter) { return voter == id || voter == other ? 1 : 0; }) > 0;
  }

  // Changes to the log and the commit index go through these functions, which also update the state derived from them.
  void Append(Entry entry) {
    if (entry.type == EntryType::kConfiguration) {
      std::optional<ConfigurationEntry> decoded = DecodeConfigurationEntry(entry.data);
      RAFT_CHECK(decoded.has_value(), entry.index.value, entry.data.size());
      membership.Append(entry.index, std::move(decoded->configuration));
    }
    log.Append(std::move(entry));
  }
  void TruncateFrom(Index first) {
    log.TruncateFrom(first);
    durability.Overwritten(first);
    if (!PLANTED(mutants.keep_truncated_configuration)) membership.TruncateFrom(first);
  }
  void CommitThrough(Index index) {
    if (index <= commit) return;
    commit = index;
    membership.Committed(commit);
  }

  // Committed and durable entries stay in memory for slow peers, but only a few of those that all have. A node without peers keeps
  // only the entries that are not applied yet, which its owner may still look at (Core::EntryAt).
  void TrimLog() {
    constexpr uint64_t kUnneededBytesMax = 4 << 20;
    const Index durable = std::min(commit, durability.stable());
    if (IsAlone(membership.current(), id)) {
      log.Trim(std::min(durable, apply.applied()), 0, options.memory_tail_entries_max);
    } else {
      log.Trim(std::min({durable, apply.applied(), held_by_all}), kUnneededBytesMax, options.memory_tail_entries_max);
      log.Trim(durable, options.memory_tail_bytes_max, options.memory_tail_entries_max);
    }
  }

  // False while a snapshot is being installed, because the log is about to be replaced.
  bool MayCampaign() const { return membership.MayCampaign(id) && !durability.InstallPending() && ReachesFloor(); }
  bool ReachesFloor() const { return LogEnd{log.last_term(), log.last_index()} >= floor; }

  // Sends the message at once. It must not reveal anything that is not yet durable.
  void SendNow(NodeId to, MessageBody body) {
    pending.send.push_back({.from = id, .to = to, .term = term(), .body = std::move(body)});
  }

  // For a message that reveals the term or the vote: sends it when these, and the log through `through`, are durable.
  void SendWhenDurable(NodeId to, MessageBody body, Index through = {}) {
    if (PLANTED(mutants.acknowledge_before_persist)) return SendNow(to, std::move(body));
    durability.SendWhenDurable({.from = id, .to = to, .term = term(), .body = std::move(body)}, through);
  }

  // True if a log that ends with this entry is at least as up to date as this node's (paper, section 5.4.1).
  bool LogIsUpToDate(Index last_index, Term last_term) const {
    if (PLANTED(mutants.vote_for_shorter_log)) return true;
    if (LogEnd{last_term, last_index} < floor) return false;
    return last_term > log.last_term() || (last_term == log.last_term() && last_index >= log.last_index());
  }

  uint32_t RandomElectionTicks() {
    return options.election_ticks + static_cast<uint32_t>(random.Below(options.election_ticks));
  }
};

}  // namespace regent::raft
