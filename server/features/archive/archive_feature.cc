#include "server/features/archive/archive_feature.h"

#include "server/features/archive/describe_archive.h"

namespace regent::server {

void ArchiveFeature::OnReady() {
  applied_file_ = cluster_file_();
  archiver_.OnReady();
}

void ArchiveFeature::OnApplied(const AppliedChange& change) {
  if (change.is_store_replaced || change.is_compacted || change.archive_changed)
    archiver_.OnHistory(change.is_store_replaced);
  if (!change.cluster_changed || !applied_file_.has_value()) return;
  // A restore trusts the cluster file of the archive's newest state, so a revocation must not wait for the next interval.
  if (std::exchange(applied_file_, cluster_file_()) != cluster_file_() && archiver_.status() != nullptr)
    archiver_.MakeRestorePoint([](const absl::StatusOr<uint64_t>&) {});
}

StatusSection ArchiveFeature::Describe(const ClusterStatus& status, StatusForm /*form*/) {
  return DescribeArchive(archiver_.status().get(), status);
}

void ArchiveFeature::RefreshGauges() {
  const std::shared_ptr<const ArchiveStatus> archive = archiver_.status();
  SetArchiveGauges(archive != nullptr ? *archive : ArchiveStatus(), metrics_);
}

std::string ArchiveFeature::RecoveryWarning() const { return ArchiveRecoveryWarning(archiver_.status().get()); }

ArchiveIncident IncidentOf(ArchiveControl& archive) {
  const auto exists = [&archive] {
    const std::shared_ptr<const ArchiveStatus> status = archive.status();
    return status != nullptr && !status->incident.empty();
  };
  return {.exists = exists, .confirm = std::bind_front(&ArchiveControl::Confirm, &archive)};
}

}  // namespace regent::server
