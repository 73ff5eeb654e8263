#include "raft/follower.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "raft/check.h"
#include "raft/planted_bug.h"

namespace regent::raft {
namespace {

void Reject(Node& node, NodeId leader, const AppendRequest& request) {
  // Entries through the commit index agree with every leader's log, so the hint is never below it.
  const Index newest = std::min(request.prev_index, node.log.last_index());
  const Index hint = node.log.LastNotAbove(newest, request.prev_term, node.commit);
  node.SendWhenDurable(leader, AppendRejected{.rejected = request.prev_index,
                                              .hint_index = hint,
                                              .hint_term = node.log.TermAt(hint).value_or(Term{})});
}

// Paper, figure 2, AppendEntries 3 and 4: delete the log from the first conflict on, and append the new entries.
// Entries that already match are kept, and so are those after them: a late, shorter append must not shorten the log.
void Merge(Node& node, std::vector<Entry> entries) {
  const Log& log = node.log;
  auto entry = entries.begin();
  for (; entry != entries.end() && entry->index <= log.last_index(); ++entry) {
    const std::optional<Term> here = log.TermAt(entry->index);
    if (here == entry->term || (!here && entry->index <= node.commit)) continue;
    RAFT_CHECK(entry->index > node.commit, entry->index.value, entry->term.value, node.commit.value, node.term().value);
    break;
  }
  if (entry == entries.end() && !PLANTED(node.mutants.truncate_on_every_append)) return;
  const Index first = entry == entries.end()
                          ? Index{entries.empty() ? log.last_index().value + 1 : entries.back().index.value + 1}
                          : entry->index;
  if (first <= log.last_index()) node.TruncateFrom(first);
  for (; entry != entries.end(); ++entry) node.Append(std::move(*entry));
}

// A leader has every committed entry. If it has another one here, the two members began with different data: for example,
// one was restored from a backup, and the other one was started with an empty directory.
void CheckCommitted(const Node& node, Index index, Term term) {
  if (index > node.commit) return;
  const std::optional<Term> here = node.log.TermAt(index);
  RAFT_CHECK(!here || *here == term, index.value, term.value, here->value, node.commit.value);
}

// True if the entries are consecutive after prev and none has a term above the leader's. A correct core sends nothing
// else.
bool WellFormed(const AppendRequest& request, Term term) {
  Index index = request.prev_index;
  Term last = request.prev_term;
  for (const Entry& entry : request.entries) {
    index.value++;
    if (entry.index != index || entry.term < last || entry.term > term) return false;
    if (entry.type == EntryType::kConfiguration && !DecodeConfigurationEntry(entry.data)) return false;
    last = entry.term;
  }
  return true;
}

}  // namespace

bool Follower::Tick(const Node& node) {
  ++silent_ticks;
  reads.Tick(node.options.election_ticks);
  return silent_ticks >= patience_ticks;
}

void Follower::LoseLeader(Node& node) {
  leader = kNobody;
  silent_ticks = 0;
  for (ReadId id : reads.FailAll()) node.pending.reads_failed.push_back(id);
}

void Follower::OnAppend(Node& node, NodeId from, AppendRequest request) {
  if (node.durability.InstallPending()) return;  // the leader will retry
  if (!WellFormed(request, node.term())) return;
  const Index last_new{request.prev_index.value + request.entries.size()};
  CheckCommitted(node, request.prev_index, request.prev_term);
  if (!request.entries.empty()) CheckCommitted(node, last_new, request.entries.back().term);
  if (last_new <= node.commit) {  // late: all its entries are here and committed
    node.SendWhenDurable(from, AppendAccepted{.match = node.commit}, node.commit);
    return;
  }
  if (request.prev_index > node.commit && node.log.TermAt(request.prev_index) != request.prev_term &&
      !(PLANTED(node.mutants.append_without_log_matching) && request.prev_index <= node.log.last_index())) {
    Reject(node, from, request);
    return;
  }
  const Index commit = std::min(request.commit, last_new);
  // If the earlier acknowledgement was lost, the leader asks again after a heartbeat, and then without a new commit index.
  const bool is_notice = request.entries.empty() && commit > node.commit && last_new <= acknowledged;
  Merge(node, std::move(request.entries));
  node.CommitThrough(commit);
  if (is_notice) return;
  acknowledged = std::max(acknowledged, last_new);
  node.SendWhenDurable(from, AppendAccepted{.match = last_new}, last_new);
}

void Follower::OnHeartbeat(Node& node, NodeId from, const Heartbeat& heartbeat) {
  // A leader only sends a commit index that this node has acknowledged as durable. But a disk that went back in time can
  // have a shorter log, or entries that were overwritten since. A log that ends in the leader's term has none of those.
  const bool matches = node.log.last_term() == node.term();
  if (heartbeat.commit > node.log.last_index()) {
    Reject(node, from, {.prev_index = heartbeat.commit, .prev_term = node.term()});
  } else if (matches) {
    node.CommitThrough(heartbeat.commit);
  }
  node.SendWhenDurable(from, HeartbeatReply{.context = heartbeat.context});
}

void Follower::OnInstallSnapshot(Node& node, NodeId from, const InstallSnapshot& snapshot) {
  if (node.durability.InstallPending()) return;
  if (!IsValid(snapshot.configuration.configuration) || snapshot.configuration.index > snapshot.index ||
      snapshot.term > node.term()) {
    return;
  }
  // No snapshot is needed if the log already holds the entry: all earlier entries then match the leader's log, too.
  if (snapshot.index <= node.commit || node.log.TermAt(snapshot.index) == snapshot.term) {
    node.CommitThrough(snapshot.index);
    node.SendWhenDurable(from, AppendAccepted{.match = snapshot.index}, snapshot.index);
    return;
  }
  node.durability.WantInstall(
      {.from = from, .index = snapshot.index, .term = snapshot.term, .configuration = snapshot.configuration});
}

void Follower::OnReadIndexReply(Node& node, NodeId from, const ReadIndexReply& reply) {
  if (from != leader) return;
  for (ReadId id : reads.Answered(reply.round)) node.pending.reads.push_back({.id = id, .index = reply.index});
}

void Follower::OnPeerGone(Node& node, NodeId peer) {
  if (peer != leader) return;
  LoseLeader(node);
  patience_ticks = static_cast<uint32_t>(node.random.Below(uint64_t{node.options.peer_gone_ticks_max} + 1));
}

void Follower::Flush(Node& node) {
  if (leader == kNobody || !reads.MayStartRound()) return;
  const uint64_t round = ++node.read_round;
  reads.StartRound(round);
  node.SendNow(leader, ReadIndexRequest{.round = round});
}

}  // namespace regent::raft
