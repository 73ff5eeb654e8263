// Presents the state of the archive (the cluster's continuous backup) to operators: in `regent status`, on the status
// page, in the metrics, and in the responses to commands.
#pragma once

#include <string>

#include "server/admin/status_document.h"
#include "server/admin/status_part.h"
#include "server/base/runtime/metrics.h"
#include "server/features/archive/archive_status.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

// Whether the archive has a complete base, the full copy of the keys from which a restore starts.
bool IsRestorable(const ArchiveStatus& archive);

// Returns the leader's error in using the bucket. If the leader has none, returns this member's error, which may be
// empty too. The text is not sanitised, so pass it through Printable before showing it.
const std::string& ArchiveError(const ArchiveStatus& archive);

// A phrase such as "restorable up to 12s ago (revision 5120)", or the progress of the base if none is complete. Without
// a quorum, this member's knowledge may be stale, so the phrase only gives a lower bound.
std::string RestorableText(const ArchiveStatus& archive, bool has_quorum = true);

// The archive's section of the status. `archive` is null if the cluster has no archive.
// docs/reference/json.md lists the fields of the JSON.
StatusSection DescribeArchive(const ArchiveStatus* archive, const ClusterStatus& status);

// What `regent archive status` prints. It is good if the archive is restorable. `archive` may be null, as above.
StatusPart ArchiveStatusPart(const ArchiveStatus* archive, const ClusterStatus& status);
// The warning that `regent recover` shows before it continues the cluster from this member alone: a restore from the
// archive may lose fewer writes. Empty if `archive` is null.
std::string ArchiveRecoveryWarning(const ArchiveStatus* archive);
// Sets the gauges regent_archive_*. Without an archive, pass a default ArchiveStatus.
void SetArchiveGauges(const ArchiveStatus& archive, Metrics& metrics);

}  // namespace regent::server
