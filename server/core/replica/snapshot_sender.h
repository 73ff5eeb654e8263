// The sending side of snapshots, on the leader: creates one for each member that is too far behind for the log, and
// sends it piece by piece as the member requests it. Two members are served at a time, and the others wait.
//
//   Request → waiting_ → Begin → transfers_: created on the pool → offered → fetched → reported to the core
//
// Creating a snapshot flushes the store, so it runs on the background pool while writes continue. A snapshot is deleted
// when it was fetched. A member that has not requested the next piece in time loses its slot. If it has a part of the
// snapshot, it is offered the same one again, for storage::kSnapshotResumesWithin. A member whose disk is full gives up at
// once; its next snapshot is created after a pause.
//
// Owner: the raft loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raft/output.h"
#include "server/core/replica/copy_meter.h"
#include "server/core/replica/piece_pace.h"
#include "server/core/replica/snapshot_storage.h"
#include "storage/state/state_machine.h"

namespace regent::server {

class SnapshotSender {
 public:
  struct Events {
    // Returns the applied index. A snapshot that is created from now on contains at least that much.
    std::function<raft::Index()> applied;
    // Calls Core::SnapshotReported and runs a turn.
    std::function<void(raft::NodeId peer, raft::Term term, bool sent, raft::Index index)> report;
    // Keeps the log above this index. A member that has installed a snapshot continues there, and would need another
    // snapshot if these entries were gone.
    std::function<void(std::optional<raft::Index> above)> hold_log;
    // Whether the member's store may be replaced. Until then, it waits like a disconnected one.
    std::function<bool(raft::NodeId peer)> may_replace = [](raft::NodeId) { return true; };
    // As CopyPace::OnPiece.
    std::function<Duration(uint64_t bytes)> pace = [](uint64_t) { return Duration::zero(); };
  };

  // `first_number` must be random, so that numbers from before a restart are not used again.
  SnapshotSender(const SnapshotSeams& seams, storage::StateMachine& state_machine, SnapshotOptions options,
                 uint64_t first_number, Events events);

  // The core wants this member to get a snapshot. This starts when the member is connected and a transfer slot is free.
  void Request(const raft::SnapshotToSend& wanted);
  // Repeats the offer of a running transfer, for a member that may have restarted. False: there is no such transfer.
  bool OfferAgain(raft::NodeId peer);
  void OnFetch(raft::NodeId from, const SnapshotFetch& fetch);
  void OnEnd(raft::NodeId from, const SnapshotEnd& end);
  void Tick();
  void Stop();  // call it when this member no longer leads

  // Of the transfers that are offered or running, as the members' requests show it. `self`: this member.
  std::vector<CopyProgress> Progress(raft::NodeId self) const;

 private:
  struct Transfer {
    uint64_t number = 0;
    raft::Term term;
    raft::Index applied;  // before the snapshot was created
    storage::SnapshotFacts facts;
    std::vector<storage::SnapshotFile> files;       // empty while it is being created
    MonotonicTime deadline = MonotonicTime::max();  // for the member's next request; none while it is being created
    bool reading = false;
    bool has_delivered = false;  // at least one piece
    PiecePace pace{0};
    MonotonicTime begun;
    CopyMeter meter = {};
    MonotonicTime next_piece_at = {};
  };
  struct Made {
    storage::SnapshotFacts facts;
    std::vector<storage::SnapshotFile> files;
  };

  void BeginNext();
  void Begin(const raft::SnapshotToSend& wanted);
  absl::StatusOr<Made> Make(uint64_t number) const;
  void OnMade(raft::NodeId peer, uint64_t number, absl::StatusOr<Made> made);
  void SendPiece(raft::NodeId to, const SnapshotFetch& fetch, const std::string& name, size_t bytes_max);
  Transfer* Find(raft::NodeId peer, uint64_t number);
  void Offer(raft::NodeId peer, Transfer& transfer);
  enum class Outcome : uint8_t { kSent, kFailed, kInterrupted };
  void Drop(raft::NodeId peer, Outcome outcome);
  void ForgetInterrupted(raft::NodeId peer);
  void UpdateHold();
  void Count(raft::NodeId peer, Duration took, bool sent);

  const SnapshotSeams seams_;
  storage::StateMachine& state_machine_;
  const SnapshotOptions options_;
  const Events events_;
  uint64_t last_number_;
  std::vector<raft::SnapshotToSend> waiting_;     // in the order of their requests
  std::map<raft::NodeId, MonotonicTime> pauses_;  // after a failed transfer: when the next one may begin
  std::map<raft::NodeId, Transfer> transfers_;
  std::map<raft::NodeId, Transfer> interrupted_;  // their files and the log above them are kept until their deadline
  std::map<raft::NodeId, Transfer> lately_;       // fetched; the log above them is kept until their deadline
};

}  // namespace regent::server
