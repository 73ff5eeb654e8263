// Checks that kube-controller-manager has restarted since a deletion, which `regent archive undo` requires before it
// brings the deleted objects back from the archive (the cluster's continuous backup).
//
// The objects return with their former UIDs, but kube-controller-manager assumes that a deleted UID never returns, and
// keeps such UIDs in memory. Without a restart, this can happen:
//
//   1. An owner is deleted. The garbage collector adds its UID to a cache of absent owners, which has no time limit.
//   2. Undo creates the owner and its dependents again.
//   3. Days later, the garbage collector examines a dependent, finds the owner in that cache, and deletes the
//      dependent.
//
// The controller for ResourceClaims has a similar cache of pods. Only a new process forgets these UIDs.
//
// A restart shows in the Lease object of the controller manager's leader election. Each process holds the Lease under a
// name of its own, starts its controllers after it has taken the Lease, and exits when it loses the Lease. So the
// running controllers have not seen a deletion that precedes the last change of the Lease's holder.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "server/features/undo/deletion_search.h"

namespace regent::server {

inline constexpr std::string_view kControllerLeaseKey = "/registry/leases/kube-system/kube-controller-manager";

enum class ControllerRestart : uint8_t {
  kDone,     // the controller manager has restarted after the last deletion
  kNeeded,   // the current holder of the Lease has seen a deletion
  kUnknown,  // there is no readable Lease, or the archive lacks changes
};

// Returns the holder's name from a value of kControllerLeaseKey; empty if the holder has released the Lease. nullopt:
// the value is encrypted, or is not a Lease.
std::optional<std::string> HolderOfLease(std::string_view value);

// Finds out whether `holder`, the current holder, has taken the Lease after the last deletion of any key that the undo
// will create. `is_planned` selects these keys. Reads `history`, the cluster's archived changes, backwards from the
// newest one, within `limits`.
//
// REQUIRES: the history has the deletions of all planned keys. Errors: DataLoss for a missing or damaged object, and
// the errors of the bucket (storage/archive/archive_reader.h).
absl::StatusOr<ControllerRestart> FindControllerRestart(const storage::ArchiveSource& source,
                                                        const storage::ArchiveHistory& history, std::string_view holder,
                                                        absl::FunctionRef<bool(std::string_view key)> is_planned,
                                                        const DeletionSearchLimits& limits = {});

// The last paragraph of the plan that the operator sees: whether a restart is needed, and how to do it.
std::string RestartText(ControllerRestart restart, std::string_view holder);
// Replaces that paragraph if a restart is not enough (UndoRules::NeedsStoppedControllers).
inline constexpr std::string_view kStopText =
    "\nStop kube-controller-manager on every node until the undo has ended. The encrypted objects and those that may\n"
    "own them exceed --max-request-bytes, so they cannot return together, and it could delete or replace them.\n"
    "  With kubeadm, move /etc/kubernetes/manifests/kube-controller-manager.yaml to another directory.\n"
    "  Where it is part of a distribution's service, stop that service. The undo needs no API server.\n";

}  // namespace regent::server
