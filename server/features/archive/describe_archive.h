// How the archive appears in the status, in the metrics and in the answers to commands.
#pragma once

#include <string>

#include "server/admin/status_section.h"
#include "server/base/runtime/metrics.h"
#include "server/features/archive/archive_status.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

bool IsRestorable(const ArchiveStatus& archive);

// Why the leader, or else this member, cannot use the bucket; empty if both can. It is not printable yet.
const std::string& ArchiveError(const ArchiveStatus& archive);

// "restorable up to 12s ago (revision 5120)", or how far the first base is.
std::string RestorableText(const ArchiveStatus& archive, bool has_quorum = true);

// `archive` is null if the cluster has no archive. docs/archive.md lists the fields of the JSON.
StatusSection DescribeArchive(const ArchiveStatus* archive, const ClusterStatus& status, StatusForm form);
std::string ArchiveRecoveryWarning(const ArchiveStatus* archive);
void SetArchiveGauges(const ArchiveStatus& archive, Metrics& metrics);

}  // namespace regent::server
