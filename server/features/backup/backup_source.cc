#include "server/features/backup/backup_source.h"

#include <algorithm>

#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/base/runtime/json_log.h"
#include "storage/cluster/move_rows.h"
#include "storage/state/snapshot.h"

namespace regent::server {

absl::StatusOr<storage::BackupFacts> LinkStore(const BackupSource& source, storage::Files& files,
                                               storage::StateMachine& store, const std::string& links) {
  if (!source.is_admitted())
    return absl::FailedPreconditionError("this member is still copying the data: back up another one, or wait");
  if (const auto move = store.move_record(); move != nullptr && move->state.IsIncomplete())
    return absl::FailedPreconditionError("the copy of etcd is incomplete: wait for it, and see regent move status");
  // This member may be the one with the wrong data. And new backups would replace those from before the damage.
  if (std::ranges::count(source.alarms(), api::AlarmType::kCorrupt, &api::AlarmMember::alarm) > 0) {
    return absl::FailedPreconditionError(
        "the members have different data (alarm CORRUPT): backups continue when the alarm is off");
  }
  const storage::BackupFacts facts{.cluster_id = source.cluster_id,
                                   .incarnation = source.incarnation,
                                   .unix_seconds = static_cast<uint64_t>(source.unix_seconds()),
                                   .revision = static_cast<uint64_t>(store.view()->revision().value)};
  REGENT_RETURN_IF_ERROR(storage::RemoveFolder(files, links));
  REGENT_RETURN_IF_ERROR(store.Checkpoint(links).status());
  REGENT_RETURN_IF_ERROR(source.remove_secrets(links));
  return facts;
}

void DeleteLinks(storage::Files& files, const std::string& links) {
  const absl::Status removed = storage::RemoveFolder(files, links);
  LOG_IF(WARNING, !removed.ok()) << "cannot delete the links of a backup"
                                 << Field("error", std::string(removed.message()));
}

}  // namespace regent::server
