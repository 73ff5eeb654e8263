// The status as text for a terminal:
//
//   Highly available: yes (can lose any 1 of 3 voters, or zone a, b or c)
//     NAME  ADDRESS   VERSION  ZONE  ROLE      NOTES
//     n1    10.0.0.1  0.4.0    a     leader
//     n3    10.0.0.3  0.4.0    b     voter
//     n4    10.0.0.4  0.4.0    c     voter     replaced n2 at 12:01:54 UTC
//     n5    10.0.0.5  0.4.0    a     standby   ready
//     n2    10.0.0.2  0.4.0    c     standby   unreachable for 3m
//   Next change: none
//   Last backup: 25m ago
//
// The last line is about the member that answers. It is absent if that member makes no backups.
#pragma once

#include <string>

#include "server/admin/status_document.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

// `now` in Unix seconds. Changes of the last day are shown beside the members.
std::string StatusText(const StatusDocument& document, int64_t now);

// More about one member, including why it does not vote.
std::string MemberText(const ClusterStatus& status, const MemberStatus& member);

}  // namespace regent::server
