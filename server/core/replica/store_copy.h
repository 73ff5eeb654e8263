// Repairs a member whose store (its RocksDB database) is damaged but whose Raft log is intact. Before Raft starts, the
// member fetches a *checkpoint*, a consistent copy of the store, from any other member; no leader is needed. The member
// keeps its ID. That is safe because a store holds only committed entries, while the member's votes and acknowledged
// entries are in its log.
//
//   1. StoreCopy asks the other members in turn for a checkpoint that is new enough: it must include the entry after
//      which this member's log begins.
//   2. The checkpoint is transferred like a Raft snapshot, and is verified. If the transfer stalls or a restart
//      interrupts it, only the same sender can resume it. So StoreCopy waits 20 s for that sender before it asks the
//      others. Time without a connection to any member does not count.
//   3. FitLogToCopy makes the log continue from the checkpoint.
//   4. The caller switches to the new store. After a crash before that, the store is still damaged, and the repair
//      begins again.
//
// Owner: SnapshotSeams::raft_loop.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/core/replica/snapshot_receiver.h"
#include "storage/log/log_store.h"

namespace regent::server {

class StoreCopy {
 public:
  struct Options {
    raft::NodeId self;
    std::vector<raft::NodeId> sources;  // the members to ask
    CopyRequest request;                // the message that they get
    Duration election_timeout{0};
    NodeMutants mutants;  // deliberate bugs, for tests
    // Called twice in each election timeout. nullopt: there is no transfer.
    std::function<void(std::optional<CopyProgress>)> on_progress = [](std::optional<CopyProgress>) {};
  };
  // Called once. OK: the checkpoint has arrived, and waits for SnapshotStorage::SwitchToReceived. Unavailable: no
  // member has delivered a checkpoint for 10 election timeouts, not counting the time of transfers.
  using Done = std::function<void(absl::StatusOr<storage::SnapshotFacts>)>;

  StoreCopy(const SnapshotSeams& seams, Options options, Done done);

  void Start() { Tick(); }
  // Call it for each message from another member that is not part of Raft. It takes the offers and the pieces of a
  // checkpoint.
  void OnNote(raft::NodeId from, PeerNote note);

 private:
  void Tick();
  bool IsConnected(raft::NodeId source) const;
  void OnArrived(const raft::Message& message);

  const SnapshotSeams seams_;
  const Options options_;
  Done done_;  // null after its call
  SnapshotReceiver receiver_;
  int idle_ticks_ = 0;
  Duration waited_for_sender_{0};  // to resume a stalled transfer
  size_t asked_ = 0;
};

// Step 3. Keeps the log if it has the checkpoint's last entry. Otherwise, the log's entries either were never committed
// or are in the checkpoint, so the log is reset to begin after the checkpoint. `recovered` describes the log as it was
// opened, and is outdated afterwards.
absl::Status FitLogToCopy(const storage::SnapshotFacts& copy, const storage::RecoveredLog& recovered,
                          storage::LogStore& log, const NodeMutants& mutants = {});

}  // namespace regent::server
