// The receiving side of snapshots: fetches the snapshot that the leader offers, piece by piece, and requests lost pieces
// again. It requests each piece while it writes the one before. When it is complete and checked, the core decides whether it is still needed.
//
// A transfer outlasts an outage of the link and a restart of this process, for storage::kSnapshotResumesWithin. Another offer
// replaces it.
//
// Owner: the raft loop. The disk is written on the background pool, one piece at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "raft/message.h"
#include "server/base/planted/mutants.h"
#include "server/core/replica/copy_meter.h"
#include "server/core/replica/snapshot_storage.h"

namespace regent::server {

class SnapshotReceiver {
 public:
  struct Events {
    // True if a snapshot up to this index is worth fetching.
    std::function<bool(raft::Index index)> wanted;
    // Calls Core::Step with the message for a snapshot that has arrived. The core then may request its installation.
    std::function<void(raft::Message)> arrived;
  };

  SnapshotReceiver(raft::NodeId self, const SnapshotSeams& seams, const NodeMutants& mutants, Events events);

  void OnOffer(raft::NodeId from, SnapshotOffer offer);
  void OnPiece(raft::NodeId from, SnapshotPiece piece);
  // Reports whether the snapshot that arrived was installed.
  void OnInstalled(bool installed);
  // Ends the transfer of the snapshot that arrived, and leaves its files to the caller.
  void Release();
  void Tick();

  uint64_t bytes_received() const { return bytes_received_; }
  // False while it needs an offer: there is no transfer, or no piece has arrived for 10 s.
  bool busy() const;
  // The sender of the transfer that is incomplete, or that a restart has interrupted.
  std::optional<raft::NodeId> source() const;
  std::optional<CopyProgress> Progress() const;  // nullopt: there is no transfer

 private:
  struct Reception {
    raft::NodeId from;
    SnapshotOffer offer;
    std::shared_ptr<storage::SnapshotWriter> writer;  // null: not created yet
    bool writing = false;                             // a job on the background pool uses it
    bool arrived = false;
    bool checking = false;  // it is complete, and a job reads it
    MonotonicTime begun;
    MonotonicTime asked;
    MonotonicTime progress;
    CopyMeter meter = {};     // set with `writer`
    SnapshotFetch next = {};  // likewise: the piece after those that are written or being written
    std::optional<std::string> ahead = std::nullopt;  // its bytes, if they have arrived during a write
  };
  // What an earlier process has received.
  struct Remains {
    raft::NodeId from;
    MonotonicTime until;
  };
  enum class Search : uint8_t { kNotBegun, kRunning, kDone };

  void FindRemains();
  void Begin();
  void Ask();
  void Write(std::string bytes);
  void OnWritten(uint64_t number, const absl::Status& status, size_t bytes);
  void Complete();
  void GiveUp(const absl::Status& why);
  void End(bool installed);
  void DeleteRemains();
  bool Runs(uint64_t number) const { return reception_.has_value() && reception_->offer.number == number; }

  const raft::NodeId self_;
  const SnapshotSeams seams_;
  const NodeMutants mutants_;
  const Events events_;
  std::optional<Reception> reception_;
  Search search_ = Search::kNotBegun;  // for the remains
  std::optional<Remains> remains_;
  bool deleting_ = false;  // a job on the background pool deletes what is left of the last one
  std::optional<std::pair<raft::NodeId, SnapshotOffer>> offered_;  // the newest one that came meanwhile
  uint64_t bytes_received_ = 0;
};

}  // namespace regent::server
