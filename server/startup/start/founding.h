// Decides what a machine without a cluster does with its cluster file (cluster_file.h). The machines of a site boot in
// any order, and one that was reinstalled looks like a new one. None of them may create a cluster beside one that
// exists. So the machine repeats a roll call (server/transport/peer/roll_call.h) of all listed machines, itself included:
//
//  1. If one of them is a member of the file's cluster, the machine joins through that member.
//  2. The machine at the first address creates the cluster, but only if every listed machine has answered two roll
//     calls in a row as the same waiting process. A machine that asks to join stops answering, and returns as another
//     process. So at one moment between the two roll calls, no listed machine had a cluster or was about to get one,
//     and from then on there was no member to join through.
//  3. Every listed machine must also have heard the creator at the first address. This keeps two machines from both
//     taking themselves for the first, because of a duplicate address or of files with another order. No
//     process may answer for two addresses, as it would if /etc/hosts led both names to the same machine.
//  4. Otherwise, the machine waits.
//
// If a listed machine never comes, `regent create` applies these rules to the other machines, for one decision. The list
// stays whole, because that machine may join later and then hold the only copy of the data.
//
// Machines that the file does not list are not asked. If all listed machines lose their disks, they create a new
// cluster. All functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/planted/mutants.h"
#include "server/startup/start/cluster_file.h"
#include "server/transport/peer/roll_call.h"

namespace regent::server {

// The answers of the listed machines, in the order of the file. Errors: Unavailable if a machine is silent, and
// Unauthenticated if it does not prove the file's secret.
using RollCall = std::vector<absl::StatusOr<RollAnswer>>;

struct FoundingDecision {
  enum class Kind : uint8_t { kWait, kCreate, kJoin, kRefuse };
  Kind kind = Kind::kWait;
  std::vector<JoinTarget> members;  // for kJoin: those to ask, with complete tokens
  std::string why;                  // for kWait and kRefuse, as text for the operator
  bool awaits_machines = false;     // for kWait: this machine needs nothing but the other machines
};

// `process` is the number with which this machine has answered as a waiting one. It is 0 if the machine has traces of a
// cluster, and may only join. `before` is the previous roll call; empty: there was none.
FoundingDecision DecideOnRollCall(const ClusterFile& file, uint64_t process, const RollCall& before,
                                  const RollCall& now, const NodeMutants& mutants = {});

// Decides on `regent create`: whether this machine may create the cluster without the machines in `absent`, a list as
// in the file. The other arguments are those of DecideOnRollCall. Errors: Aborted if the next roll call must decide,
// and otherwise a refusal for the operator.
absl::Status CheckCreationWithout(const std::string& absent, const ClusterFile& file, uint64_t process,
                                  const RollCall& before, const RollCall& now);

// The waiting process that has answered; 0 if there is none.
uint64_t WaitingProcess(const absl::StatusOr<RollAnswer>& answer);

}  // namespace regent::server
