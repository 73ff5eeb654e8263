// Checks the safety properties of the paper (figure 3) and of this implementation from outside the core, in tests and
// in the simulator. The checker remembers history, so it also finds violations that no single state shows, such as two
// leaders of one term at different times, or a committed entry that is lost later.
//
//   election safety       at most one leader per term
//   leader append-only    a leader never shortens or overwrites its log
//   log matching          (index, term) determines the entry and the one before it, in every log ever seen
//   leader completeness   a new leader's log holds all entries committed in earlier terms
//   state machine safety  every node applies the same entry at an index: in order, once, committed, and durable there
//   durability            a quorum has committed entries on disk; what a message promises is on its sender's disk
//   configurations        a leader has at most one change in progress, and none before it has committed an entry of its
//                         term; the quorums of any two successive configurations intersect
//   monotonicity          commit index and term never decrease within a run of a node
//   linearizability       a read index is no lower than any index committed anywhere when the read began
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "raft/core.h"
#include "raft/message.h"
#include "raft/types.h"

namespace regent::raft {

// The durable part of a node's disk.
struct DurableState {
  HardState hard_state;
  Index base;
  Term base_term;
  std::vector<Entry> entries;  // from base + 1 on

  Index last() const { return Index{base.value + entries.size()}; }
  // nullptr: the disk does not hold the entry.
  const Entry* At(Index index) const;
};

class InvariantChecker {
 public:
  struct Observed {
    const Core* core;
    const DurableState* disk;
  };

  // Called after every step, with all running nodes and all disks. Disks of crashed nodes count toward quorums.
  void Check(std::span<const Observed> up, const std::map<NodeId, const DurableState*>& disks);

  void Started(NodeId node, Index applied);              // at the first start and after a crash
  void BeginsCommitted(std::span<const Entry> entries);  // the committed log of a test that starts with a history
  void Applied(NodeId node, const Entry& entry, const DurableState& disk);
  void Installed(NodeId node, const SnapshotToInstall& snapshot);
  void Sent(const Message& message, const DurableState& sender);
  void ReadAsked(NodeId node, ReadId id);
  void ReadAnswered(NodeId node, ReadId id, Index index);

  const std::vector<std::string>& violations() const { return violations_; }
  Index committed() const { return Index{committed_.size()}; }
  uint64_t leaders_seen() const { return leaders_.size(); }

 private:
  struct Known {
    Term previous_term;
    Entry entry;
  };
  struct Run {
    Term term;
    Term led;  // the term in which the node was last seen as leader
    Index commit;
    Index applied;
    std::vector<Term> terms;        // terms of the log as last seen, from index 1
    std::map<ReadId, Index> reads;  // the lowest valid index for each read
  };

  void CheckCore(const Observed& node, Run& run);
  void CheckLeader(const Observed& node);
  void CheckLog(const Observed& node, Run& run);
  void CheckConfiguration(const Observed& node);
  void CheckCommit(const Observed& node, Run& run, const std::map<NodeId, const DurableState*>& disks);
  void Commit(const Entry& entry, Term in);
  void Fail(NodeId node, const std::string& what);

  std::map<Term, NodeId> leaders_;
  std::map<std::pair<Index, Term>, Known> entries_;
  std::vector<Entry> committed_;                 // from index 1
  std::vector<Term> committed_in_;               // for each of them
  std::vector<Index> committed_configurations_;  // the configuration entries among them
  std::map<NodeId, Run> runs_;
  std::vector<std::string> violations_;
};

}  // namespace regent::raft
