// v3lockpb.Lock and v3electionpb.Election: etcd's services for distributed locks and leader election. They use the same
// keys as the package `concurrency` of etcd's Go client, so both kinds of clients can compete for one lock.
//
// A contender puts the key NAME/LEASE, with the lease's ID in hexadecimal. The key with the lowest create revision
// holds the lock, or leads. Every other contender watches only the key before its own. The services never renew a
// lease. contenders.h says when a call that gives up removes its key.
#pragma once

#include <vector>

#include "api/service/call.h"
#include "api/service/service_context.h"

namespace regent::api {

// `context` must outlive the methods and their calls.
std::vector<Method> LockMethods(ServiceContext& context);

}  // namespace regent::api
