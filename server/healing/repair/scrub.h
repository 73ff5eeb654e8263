// Finds damage before a read, a restart or a second fault needs the data. A scrub reads the log and a checkpoint of the store
// from the disk, and writes damaged small files again. It pauses 64 times as long as it works, and skips the store while
// the disk is nearly full.
//
// The first one runs 5 to 10 minutes after the start, because power failures cause damage. One also follows a snapshot that
// its receiver has refused.
//
// A node with damage still works, so it waits until healing is on and the cluster can do without it, and then calls
// NodeOptions::on_event. Meanwhile, it reports the damage and gives no copies. A leader hands over, because its snapshots would
// keep the members from catching up for which it waits.
//
// Owner: the raft loop. The steps run on the background pool.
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
    std::function<bool()> can_leave;
    std::function<raft::NodeId()> sound_voter;  // another one that is in sync; kNobody: none, or healing is off
  };

  Scrub(Replica& replica, uint64_t seed, Cluster cluster);

  // Call it at every heartbeat interval.
  void Tick();
  // There is a sign of damage.
  void Hurry();
  const std::string& problem() const { return problem_; }  // empty: none was found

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
  const MonotonicTime repairable_at_;  // an earlier restart would repair nothing
  MonotonicTime hand_over_at_;
  MonotonicTime next_;  // MonotonicTime::max() while one runs
  std::optional<MonotonicTime> finished_;
  std::string problem_;
  std::optional<Damage> unreported_;
};

}  // namespace regent::server
