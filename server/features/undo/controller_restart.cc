#include "server/features/undo/controller_restart.h"

#include "api/contract/status_macros.h"
#include "server/base/kubernetes/kubernetes_object.h"
#include "server/base/runtime/printable.h"

namespace regent::server {

std::optional<std::string> HolderOfLease(std::string_view value) {
  const KubernetesObject lease = ReadKubernetesObject(kControllerLeaseKey, value);
  return lease.form == KubernetesObject::Form::kReadable ? std::optional(lease.holder) : std::nullopt;
}

absl::StatusOr<ControllerRestart> FindControllerRestart(const storage::ArchiveSource& source,
                                                        const storage::ArchiveHistory& history, std::string_view holder,
                                                        absl::FunctionRef<bool(std::string_view key)> is_planned,
                                                        const DeletionSearchLimits& limits) {
  // A write of another holder after the last deletion shows the restart. Otherwise, the last write before that deletion decides,
  // because the former holder may have died just before it.
  bool has_passed_deletion = false;
  size_t index = history.restore_points.size() - 1;
  for (uint64_t logs = 0, bytes = 0; logs < limits.logs_max && bytes < limits.bytes_max; ++logs, --index) {
    const storage::ArchivedRestorePoint& restore_point = history.restore_points[index];
    if (!restore_point.is_continued) break;
    std::optional<bool> is_held;              // by `holder`, at this point of the log
    std::optional<bool> is_held_at_deletion;  // the last one of the log
    bool has_deletion = false;
    bool has_other = false;  // after that deletion
    const auto note = [&](const storage::ArchivedChange& change) {
      if (change.key == kControllerLeaseKey && !change.rest.empty()) {
        is_held = HolderOfLease(change.kv.value).value_or(std::string(holder)) == holder;
        has_other = has_other || !*is_held;
      } else if (change.rest.empty() && !has_passed_deletion && is_planned(change.key)) {
        has_deletion = true;
        is_held_at_deletion = is_held;
        has_other = false;
      }
      return absl::OkStatus();
    };
    REGENT_RETURN_IF_ERROR(
        ReadLog(source, restore_point.log, history.restore_points[index - 1].restore_point().revision, note).status());
    const std::optional<bool> decisive = has_passed_deletion ? is_held : is_held_at_deletion;
    if ((has_other && !has_passed_deletion) || decisive == false) return ControllerRestart::kDone;
    if (decisive == true) return ControllerRestart::kNeeded;
    has_passed_deletion |= has_deletion;
    bytes += restore_point.log.bytes;
  }
  return ControllerRestart::kUnknown;
}

std::string RestartText(ControllerRestart restart, std::string_view holder) {
  if (restart == ControllerRestart::kDone) {
    return "\nkube-controller-manager has restarted since the deletion, as this undo requires. If dependents of these "
           "objects\nwere still terminating after that restart, restart it again after the undo.\n";
  }
  const std::string text =
      "\nRestart kube-controller-manager before the undo, once Kubernetes has finished the deletion. Its garbage\n"
      "collector remembers the deleted UIDs, and would later delete the dependents of these objects, including "
      "claims.\n"
      "  With kubeadm, run on its node: crictl stop $(crictl ps --quiet --name kube-controller-manager)\n"
      "  Deleting its pod does not restart it. Where it is part of a distribution's service, restart that service.\n";
  if (restart == ControllerRestart::kNeeded) return text + "The active one is " + QuoteKey(holder) + ".\n";
  return text +
         "Regent cannot check the restart, because the Lease kube-system/kube-controller-manager is absent or\n"
         "encrypted, or the archive lacks its changes. After the restart, add --skip-restart-check to the command.\n";
}

}  // namespace regent::server
