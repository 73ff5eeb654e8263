// Repairs a member whose store is damaged and whose log is sound. Before Raft starts, it fetches a checkpoint from any other
// member, with or without a leader. The member keeps its ID: a store holds only committed entries, and the promises of a
// member are in its log.
//
//   1. StoreCopy asks the other members in turn for a checkpoint that reaches the entry after which the log begins.
//   2. The checkpoint arrives like a snapshot, and is checked. If the transfer stalls or a restart has interrupted it, its
//      sender comes first for 20 s in which any member is connected, because only that one can resume it.
//   3. FitLogToCopy lets the log continue from it.
//   4. The caller switches stores. After a crash before that, the store is still damaged, and the repair begins again.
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
    std::vector<raft::NodeId> sources;
    CopyRequest request;
    Duration election_timeout{0};
    NodeMutants mutants;
    // Called twice in each election timeout. nullopt: there is no transfer.
    std::function<void(std::optional<CopyProgress>)> on_progress = [](std::optional<CopyProgress>) {};
  };
  // Called once. OK: the checkpoint waits for SnapshotStorage::SwitchToReceived. Unavailable: for 10 election timeouts, not
  // counting transfers, no member has delivered one.
  using Done = std::function<void(absl::StatusOr<storage::SnapshotFacts>)>;

  StoreCopy(const SnapshotSeams& seams, Options options, Done done);

  void Start() { Tick(); }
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
  Duration waited_for_sender_{0};  // of a stalled transfer
  size_t asked_ = 0;
};

// Step 3. Keeps the log if it has the copy's last entry. Otherwise its entries were never committed or are in the copy, and
// it restarts there. `recovered` is outdated afterwards.
absl::Status FitLogToCopy(const storage::SnapshotFacts& copy, const storage::RecoveredLog& recovered,
                          storage::LogStore& log, const NodeMutants& mutants = {});

}  // namespace regent::server
