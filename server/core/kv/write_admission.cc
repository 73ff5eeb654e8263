#include "server/core/kv/write_admission.h"

#include "server/base/kubernetes/event_guard.h"
#include "storage/state/quota.h"

namespace regent::server {

WriteAdmission AdmitWrite(const api::WriteRequest& request, const Replica& replica, const Directory& directory,
                          bool disks_are_full) {
  const int64_t used = replica.applier.logical_bytes(), quota = directory.quota_bytes();
  // Events come first, so that none raises the alarm. The view comes last, because it takes a lock.
  if (IsTooFullForEvents(used, quota) && WritesOnlyEvents(request) && IsEventGuardOn(directory.view()->settings))
    return WriteAdmission::kEventRefused;
  if (replica.log.waits_for_space() && storage::QuotaCost(request) > 0) return WriteAdmission::kLogIsFull;
  const bool fills_disks = disks_are_full && storage::QuotaCost(request) > 0;
  return fills_disks || !storage::FitsQuota(request, used, quota) ? WriteAdmission::kNoSpace
                                                                  : WriteAdmission::kAdmitted;
}

}  // namespace regent::server
