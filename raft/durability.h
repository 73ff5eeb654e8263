// Tracks what is durable, what is being written, and which messages must wait for the disk.
//
// At most one step (one write to disk) is outstanding. Changes to term, vote and log in the meantime accumulate, and
// the next step takes them all (group commit).
//
// A completed step does not prove that its entries are durable (the ABA problem):
//   1. A follower appends entry 5 with term 2. Step 1 writes it to disk.
//   2. The leader of term 3 overwrites the entry in memory. Entry 5 now has term 3 and waits for step 2.
//   3. Step 1 completes. The disk holds entry 5 with term 2. If the follower now treated index 5 as durable, it would
//      acknowledge an entry of term 3 that a crash can still lose.
// Therefore a step remembers the index and term of its last entry. If the log still has that term there, it contains
// all entries of the step (log matching), and all are durable. Otherwise only those below the lowest overwritten index
// are.
//
// A step can also install a snapshot. Once the installation is requested, nothing is appended until it ends. Entries
// that are not durable when it starts never will be, so the messages that wait for them are dropped, as a network might
// do.
//
// Waiting messages belong to the current term and are dropped when it changes: an acknowledgement of an older term may
// refer to entries that never became durable.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "raft/log.h"
#include "raft/message.h"
#include "raft/options.h"
#include "raft/output.h"
#include "raft/types.h"

namespace regent::raft {

class Durability {
 public:
  Durability(HardState hard_state, Index stable) : current_(hard_state), durable_(hard_state), stable_(stable) {}

  const HardState& current() const { return current_; }
  const HardState& durable() const { return durable_; }
  bool HardStateDurable() const { return current_ == durable_; }
  Index stable() const { return stable_; }  // the entries through it are durable
  bool StepOutstanding() const { return step_.has_value(); }
  // True if the entry has to wait for the end of the outstanding step.
  bool AwaitsStep(Index index) const { return step_.has_value() && index > std::max(stable_, step_->last); }

  void EnterTerm(Term term);  // clears the vote and drops waiting messages; REQUIRES: term > current().term
  void Vote(NodeId candidate);
  void Overwritten(Index first);  // the log dropped its entries from `first` on

  // Sends the message when current() and the entries through `through` are durable.
  void SendWhenDurable(Message message, Index through);

  void WantInstall(SnapshotToInstall snapshot);  // REQUIRES: !InstallPending()
  bool InstallPending() const { return wanted_.has_value() || (step_ && step_->install); }

  void TakeInto(Output& output, const Log& log, uint64_t step_bytes_max);
  void Persisted(StepId id, const Log& log, const CoreMutants& mutants);
  SnapshotToInstall Installed(StepId id);  // everything through the snapshot's index is then durable
  void InstallFailed(StepId id);

 private:
  struct Step {
    StepId id;
    HardState hard_state;
    Index last;  // the last entry of the step; {0, 0}: no entries
    Term last_term;
    Index unchanged_through;  // lowered when entries of the step are overwritten
    std::optional<SnapshotToInstall> install;
  };
  struct Waiting {
    Message message;
    Index through;
  };

  void StartInstall(Output& output);
  void MoveReady(std::vector<Message>& to, Index durable_through);

  HardState current_;
  HardState durable_;
  Index stable_;
  std::optional<Step> step_;
  std::optional<SnapshotToInstall> wanted_;  // starts when the outstanding step completes
  StepId last_step_;
  std::vector<Waiting> waiting_;
};

}  // namespace regent::raft
