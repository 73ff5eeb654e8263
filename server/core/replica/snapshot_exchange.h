// Snapshots between members: sending them to members that are too far behind for the log, receiving one, and replacing
// this member's log and store with it. Every member also sends copies to members whose store is damaged (store_copy.h).
//
// Owner: the raft loop.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <vector>

#include "server/core/replica/replica.h"
#include "server/core/replica/snapshot_receiver.h"
#include "server/core/replica/snapshot_sender.h"
#include "server/transport/messages/peer_note.h"

namespace regent::server {

class SnapshotExchange {
 public:
  // `on_replaced`: the store was replaced; these are its leases. `may_replace`: as in SnapshotSender::Events.
  SnapshotExchange(Replica& replica, uint64_t seed,
                   std::function<void(const std::vector<storage::LeaseInfo>&)> on_replaced,
                   std::function<bool(raft::NodeId)> may_replace);

  // From the core: this member needs a snapshot, or the one that arrived is to be installed (RaftDriver::Events).
  void Request(const raft::SnapshotToSend& wanted) { sender_.Request(wanted); }
  void Install(raft::StepId step, std::optional<raft::HardState> hard_state, const raft::SnapshotToInstall& snapshot);

  // Takes the notes about snapshots and ignores all others.
  void OnNote(raft::NodeId from, PeerNote& note);
  void Tick();
  void StopSending() { sender_.Stop(); }  // call it when this member no longer leads
  void OnCopyRequest(raft::NodeId from, const CopyRequest& request);
  std::vector<CopyProgress> Progress() const;  // of all transfers from and to this member

 private:
  void Hold(size_t sender, std::optional<raft::Index> above);
  void OnArrived(raft::Message message);
  void StepArrived();
  void RemoveReplacedLater();

  Replica& replica_;
  const std::function<void(const std::vector<storage::LeaseInfo>&)> on_replaced_;
  SnapshotSender sender_;
  SnapshotSender copies_;                                 // independent of the role
  std::array<std::optional<raft::Index>, 2> held_above_;  // by these two
  SnapshotReceiver receiver_;
  std::optional<raft::Message> arrived_;  // waits for the end of a durable step
  bool installing_ = false;
};

}  // namespace regent::server
