// Undo brings back UIDs, but kube-controller-manager assumes that a deleted UID never returns, and keeps such UIDs in memory:
//
//   1. An owner is deleted. The garbage collector adds its UID to a cache of absent owners, which has no time limit.
//   2. Undo creates the owner and its dependents again.
//   3. Days later, the garbage collector examines a dependent, finds the owner in that cache, and deletes the dependent.
//
// The controller for ResourceClaims has such a cache of pods. Only a new process forgets these UIDs. Each process holds the Lease
// under a name of its own, starts its controllers after it has taken the Lease, and exits when it loses the Lease. So the controllers
// have not seen a deletion that precedes the last change of the holder.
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
  kDone,     // after the last deletion
  kNeeded,   // the present holder of the Lease has seen a deletion
  kUnknown,  // there is no readable Lease, or the archive lacks changes
};

// The holder in a value of kControllerLeaseKey; empty if it has released the Lease. nullopt: the value is encrypted or no Lease.
std::optional<std::string> HolderOfLease(std::string_view value);

// Whether `holder` has taken the Lease after the last deletion of a planned key. It reads backwards from the newest restore point.
// REQUIRES: the history has the deletions of all planned keys. Errors: as in archive_reader.h.
absl::StatusOr<ControllerRestart> FindControllerRestart(const storage::ArchiveSource& source,
                                                        const storage::ArchiveHistory& history, std::string_view holder,
                                                        absl::FunctionRef<bool(std::string_view key)> is_planned,
                                                        const DeletionSearchLimits& limits = {});

// The last paragraph of a plan.
std::string RestartText(ControllerRestart restart, std::string_view holder);

}  // namespace regent::server
