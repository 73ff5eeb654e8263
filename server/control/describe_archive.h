// The facts and sentences about the archive that the status, its page and the commands share. All functions are pure.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "server/members/archive_status.h"
#include "server/members/cluster_status.h"

namespace regent::server {

bool IsRestorable(const ArchiveStatus& archive);

// Why the leader, or else this member, cannot use the bucket; empty if both can. It is not printable yet.
const std::string& ArchiveError(const ArchiveStatus& archive);

// "restorable up to 12s ago (revision 5120)", or how far the first base is.
std::string RestorableText(const ArchiveStatus& archive, bool has_quorum = true);

// Printable labels and values: the place, the oldest second, holes, the last verification, the spool. `member` is the name of
// the member whose status it is.
std::vector<std::pair<std::string, std::string>> ArchiveFacts(const ArchiveStatus& archive, const std::string& member);

// What needs an operator, as for WarningTexts: errors, a delay, an incident, a wrong clock. REQUIRES: there is an archive.
std::vector<std::string> ArchiveWarnings(const ClusterStatus& status);

// docs/archive.md lists the fields.
std::string ArchiveJson(const ArchiveStatus& archive);

}  // namespace regent::server
