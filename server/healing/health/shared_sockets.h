// Keeps the member list from making a dead member look healthy.
//
// Self-healing members advertise a unix socket for clients, usually with the same path on each machine: a *shared*
// socket. A client that takes the URL of another member from the member list therefore reaches its local node. That
// suits a client that only wants some endpoint. But `etcdctl endpoint health --cluster` would report a dead member as
// healthy.
//
// So the list shows such a URL only if its member has sent a health report since the request for the list arrived.
// Otherwise, the list shows a path that does not exist:
//
//   unix:///var/lib/regent/client/client.sock.n2-does-not-respond
//
// Clients then fail to connect, as they do with a dead member of etcd. The stored URLs do not change.
#pragma once

#include <vector>

#include "api/service/backend.h"
#include "server/core/replica/replica.h"
#include "server/healing/health/member_reports.h"

namespace regent::server {

// Passes `members` to `done`, with the URLs changed as described above. If a socket is shared, it first waits for the
// next reports. That wait ends after two seconds or half of the time until `deadline`, whichever is shorter.
// `is_linearizable` says that the leader has just confirmed the list, so the leader keeps its URL without a report. A
// client that takes its endpoints from the list thus always gets a voter's URL that works. May be called from any
// thread.
void CheckSharedSockets(Replica& replica, const MemberReports& reports, std::vector<api::Member> members,
                        bool is_linearizable, MonotonicTime deadline, api::Done<std::vector<api::Member>> done);

}  // namespace regent::server
