// Lets a member that starts without a quorum answer serializable reads, but never with an older state than before.
//
// The flushed store that a start finds is too old, and the last entries of the log may never have been committed. What
// clients have seen lies between the two. So the log's mark names the last entry that was applied here
// (LogStore::Settle), and a start replays up to that entry before there is a leader:
//   * If the whole log is committed, the log loop says so in the mark that it writes anyway when the log is idle. No
//     later entry can be applied before another batch is on the disk, and that batch voids the mark.
//   * Without a leader, the end of the log may stay uncommitted for long. Then the mark names the last applied entry,
//     and it is withdrawn before another entry is applied.
// So a put costs no additional write. A member that is killed under load, or within milliseconds of a write, leaves no
// such mark. After its next start it shows nothing until it follows a leader.
//
// Owner: the raft loop; final_index() from any thread.
#pragma once

#include <atomic>
#include <optional>
#include <vector>

#include "raft/types.h"
#include "server/base/planted/mutants.h"
#include "server/core/replica/applier.h"
#include "server/core/replica/log_driver.h"
#include "server/core/replica/proposals.h"

namespace regent::server {

// What a start knows about the state that clients have seen.
struct ShownBefore {
  raft::Index committed;   // known to be committed; the node begins by applying up to it
  bool is_all = false;     // clients have seen nothing above `committed`
  raft::Index last_index;  // of the log: clients have certainly seen nothing above it
};

class Settling {
 public:
  Settling(Loop& loop, LogDriver& log, Applier& applier, const ShownBefore& before, const NodeMutants& mutants);

  // Use this instead of Applier::Apply for committed entries.
  void Apply(std::vector<raft::Entry> entries, std::vector<Proposal> proposals);
  // Call it while there is no leader, as often as you like.
  void Settle();
  // DropHeld: a snapshot begins to replace the store. OnInstalled: it has replaced it.
  void DropHeld() { held_.clear(); }
  void OnInstalled(raft::Index index);

  // What the final mark of this process may name. nullopt: clients may have seen more.
  std::optional<raft::Index> final_index() const;

 private:
  void Hand(std::vector<raft::Entry> entries, std::vector<Proposal> proposals);
  void OnTakenBack();

  Loop& loop_;
  LogDriver& log_;
  Applier& applier_;
  const NodeMutants mutants_;
  // Before the restart, clients may have seen entries up to this one. Until it is applied, no mark is written without a
  // leader. 0: the start knew what clients have seen.
  const raft::Index doubtful_through_;
  std::atomic<uint64_t> handed_;      // given to the applier, or known to be committed at start
  std::optional<raft::Index> bound_;  // the mark on the disk may name this entry, and the log goes on after it
  bool taking_back_ = false;
  std::vector<raft::Entry> held_;  // waiting until the mark is withdrawn
};

}  // namespace regent::server
