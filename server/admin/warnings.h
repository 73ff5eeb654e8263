// Words the warnings of the status. docs/operate/troubleshooting.md explains each of them. All functions are pure.
#pragma once

#include <string>
#include <vector>

#include "server/admin/status_document.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

// What an operator should know, although writes may work: incidents, failing disks, damage that is not repaired, backups that
// have failed or ended, and refused events. The sections of the status have further warnings.
std::vector<StatusWarning> ClusterWarnings(const ClusterStatus& status);
// The part of them about certificates that expire within 30 days.
std::vector<StatusWarning> CertificateWarnings(const std::vector<CertificateStatus>& certificates);

// Why no node makes backups any more: "n3 has --backup-dir, but is a spare". Empty if one does, if none are expected, or if
// this member cannot tell, because it has no quorum.
std::string WhyBackupsEnded(const ClusterStatus& status);

}  // namespace regent::server
