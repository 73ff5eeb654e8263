// Scrubbing: finds silent damage on the disk before a read, a restart or a second fault needs the data. A *scrub* reads
// the log and a checkpoint of the store from the disk, and rewrites small files that are damaged. To spare the disk, it
// pauses 64 times as long as it works, and skips the store while the disk is nearly full.
//
// The first scrub runs 5 to 10 minutes after the start, because power failures cause damage. Later scrubs follow
// NodeOptions::scrub_interval. A scrub also runs after another member has refused a snapshot from this node.
//
// A repair takes the node out of service, whereas a node with damage still works. So the node waits until self-healing
// is on and the cluster can do without it, and only then requests the repair through NodeOptions::on_event. Meanwhile,
// it reports the damage and does not serve as the source for another member's repair. A damaged leader transfers its
// leadership. Otherwise, it could wait for ever: the cluster can do without it only when the other members have caught
// up, and they cannot catch up from its damaged snapshots.
//
// Owner: the raft loop. The reading runs on the background pool.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/core/replica/replica.h"

namespace regent::server {

class Scrub {
 public:
  struct Cluster {
    // Whether self-healing is on and the cluster can do without this member during a repair.
    std::function<bool()> can_leave;
    // Another voter that is in sync, to which a damaged leader can transfer its leadership. kNobody: there is none, or
    // self-healing is off.
    std::function<raft::NodeId()> sound_voter;
  };

  Scrub(Replica& replica, uint64_t seed, Cluster cluster);

  // Call it at every heartbeat interval.
  void Tick();
  // Call it on a sign of damage. Starts the next scrub early, but at least 10 minutes after the last one has finished.
  void Hurry();
  const std::string& problem() const { return problem_; }  // the damage that was found; empty: none

 private:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  void Retreat();
  void CheckLog();
  void CheckStore();
  void RunSteps(std::unique_ptr<storage::FileCheck> check, Done done);
  void Finish(Damage place, absl::Status status);

  Replica& replica_;
  const NodeSeams& seams_;
  const Cluster cluster_;
  const MonotonicTime repairable_at_;  // until then, a restarted process would only postpone the repair
  MonotonicTime hand_over_at_;
  MonotonicTime next_;  // the start of the next scrub; MonotonicTime::max() while a scrub runs
  std::optional<MonotonicTime> finished_;
  std::string problem_;
  std::optional<Damage> unreported_;
};

}  // namespace regent::server
