// Self-healing members advertise a unix socket for clients, usually with the same path on each machine. A client that takes the URL
// of another member from the member list therefore reaches its local node. That suits a client that only wants some endpoint. But
// `etcdctl endpoint health --cluster` would report a dead member as healthy.
//
// So the list shows such a URL only if the member has reported since the request. Otherwise, it shows a path that does not exist:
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

// Passes `members` to `done`, as described above. It waits for the next reports, at most for two seconds and half of the time until
// `deadline`, but not if no socket is shared. The leader has just answered for a linearizable list, so it keeps its URL.
// A client that synchronizes its endpoints thus always gets a voter's URL that works. From any thread.
void CheckSharedSockets(Replica& replica, const MemberReports& reports, std::vector<api::Member> members,
                        bool is_linearizable, MonotonicTime deadline, api::Done<std::vector<api::Member>> done);

}  // namespace regent::server
