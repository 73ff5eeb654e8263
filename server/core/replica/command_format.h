// Lets a cluster use new commands after its members were upgraded one by one.
//
// Apply cannot skip an entry, so a member that meets a command which it cannot read has to stop. The rules here keep
// such commands out of the log until all members can read them:
//  1. Every command has a format (storage/state/command.h). The cluster has one, too: a row of the store, which snapshots
//     carry. Without the row it is 1.
//  2. The driver refuses requests that need a newer format than the cluster has. Their clients get an error. The member
//     that the client has called decides: if it has applied the raise, that is committed, even if the leader's store lags.
//     While the store is new, the driver holds such requests instead, because the first leader raises the format at once.
//  3. When members connect, each one announces the newest format that it can read (server/transport/peer/hello.h).
//  4. The leader raises the cluster's format when all members of the configuration have announced the new one on a
//     connection that is open now: voters, learners, and members that are being added. A member that is not connected
//     holds the format back. So does a spare with an older program, unless it is lost: it could not replace a member
//     any more. The leader also waits for the rollback period. A cluster that has not even the format of the previous
//     release waits for neither (upgrade_rules.h). The raise is itself a command of the new format.
//  5. A member refuses connections with peers that cannot read the cluster's format or that of the previous release, in
//     both directions. Both sides log the reason.
//  6. The format never falls. An older program that finds a newer format in its data directory does not start.
//
// So the rest of the program asks for the format only before it writes or sends what the previous release cannot read.
// An operator may have told that release to hold a still older format. Rule 2 then keeps the log readable, the features
// that need newer commands fail, and the status says how to end the hold.
//
// One case remains: a leader that has not applied the raise yet, for example right after its restart, still accepts an
// older program and may send it the raise. That program stops with an error that names the format. Nothing is lost: the
// member continues when it is upgraded again.
//
// Owner: the raft loop.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "server/base/planted/mutants.h"
#include "server/core/replica/applier.h"
#include "server/core/replica/raft_driver.h"
#include "server/core/replica/upgrade_rules.h"
#include "server/transport/messages/transport.h"

namespace regent::server {

// FailedPrecondition, with a text for the client, if a request needs a newer format than the cluster has.
absl::Status CheckCommandFormat(std::string_view command, uint8_t cluster_format);

class CommandFormat {
 public:
  // Proposes the command, and calls `done` on this loop.
  using Propose = std::function<void(api::WriteRequest, absl::AnyInvocable<void(absl::Status)> done)>;

  struct Self {
    raft::NodeId id;
    uint8_t readable = 0;  // the newest format that this member can read
    std::string version;   // of this program, for texts that tell others to upgrade
    Duration rollback_period{0};
  };

  // The facts that higher layers own.
  struct Cluster {
    storage::UpgradeRecord record;
    std::vector<raft::TermRun> terms;         // the recent ones, ascending
    std::vector<uint8_t> readable_by_spares;  // as UpgradeFacts::readable
    int64_t time_that_makes_room = 0;         // for the record (storage/cluster/admissions.h)
  };

  CommandFormat(Self self, Transport& transport, const RaftDriver& driver, const Applier& applier,
                const NodeMutants& mutants, Propose propose);

  // If this member leads, counts the rollback period, and raises the cluster's format when that is due. `now` is the
  // loop's time.
  void Tick(MonotonicTime now, absl::FunctionRef<Cluster()> read_cluster);

  // Whether a peer that reads formats up to `readable` may connect. FailedPrecondition, with a text for the operator.
  // From any thread.
  absl::Status CheckPeer(raft::NodeId peer, uint8_t readable) const;

 private:
  // The part of the rollback period that this leader has not saved yet.
  struct Count {
    raft::Term term;
    uint8_t format = 0;  // that all nodes could read
    Duration unsaved{0};
  };

  UpgradeFacts Observe(const Cluster& cluster) const;
  void CountTime(const UpgradeFacts& facts, Duration passed);
  void Raise(uint8_t format);
  void Save(const storage::UpgradeProgress& progress, int64_t time_that_makes_room);

  const Self self_;
  Transport& transport_;
  const RaftDriver& driver_;
  const Applier& applier_;
  const NodeMutants mutants_;
  const Propose propose_;
  bool proposing_ = false;
  Count count_;
  MonotonicTime ticked_at_;
  MonotonicTime save_again_at_;  // after a failure
};

}  // namespace regent::server
