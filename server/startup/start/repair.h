// How a self-healing member replaces data that is damaged, lost or too old. If only its store is damaged, it first tries to copy
// one (server/core/replica/store_copy.h). Otherwise:
//
//   1. The start finds the damage, or a record of it that the last process left.
//   2. It asks the members in its member file for a new ID (join_client.h, server/core/membership/join_rules.h). That needs a quorum without it.
//   3. When the cluster has agreed, it moves the data aside, asks again, gets the same answer, and joins as a standby.
//   4. When it is in sync, it deletes the old data; earlier only if both do not fit on the disk.
//
// After a crash, the next start continues. Until step 3, the data is unchanged.
//
//   damage := ("suspect" | "useless" | "replaced" | "unique") "\n" text "\n" checksum
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "raft/types.h"
#include "server/startup/start/member_file.h"

namespace regent::server {

struct DamageRecord {
  enum class Kind : uint8_t {  // a later one is the stronger verdict
    kSuspect,   // a read of the store has failed. The log is sound, so the member may run if it cannot be replaced
    kUseless,   // the member must not run with this data, which may be the only copy of some writes
    kReplaced,  // the same, but the cluster has everything that was committed
    kUnique,    // the same, and the data contradicts that of the cluster: it is never deleted
  };
  Kind kind = Kind::kSuspect;
  std::string what;
};

// `folder`: member/, or its name after it was moved aside.
absl::StatusOr<std::optional<DamageRecord>> ReadDamageRecord(storage::Files& files, const std::string& folder);
absl::Status WriteDamageRecord(storage::Files& files, const std::string& folder, const DamageRecord& record);

// How long a node waits before another repair, so that a failing disk does not keep the cluster copying.
std::chrono::seconds RepairDelay(const MemberFile& file, int64_t unix_seconds);
void CountRepair(int64_t unix_seconds, MemberFile& file);

// Step 4. Deletes only data with a record of the kind kReplaced. `terms`: those of the new store, if it is in sync. Data whose
// applied entry conflicts with them has writes that the cluster has lost, and stays.
enum class DeleteWhen : uint8_t { kAlways, kSpaceIsShort };
absl::Status DeleteReplacedData(storage::Files& files, const Settings& settings, DeleteWhen when,
                                const std::vector<raft::TermRun>& terms = {});

}  // namespace regent::server
