// The authorization check in front of every gRPC method, like an interceptor. Guard wraps a method so that its handler
// runs only if the caller meets the method's rule in api/contract/methods.h, such as "needs the role root". The class
// Services wraps every method in this way.
//
// The check needs users and roles that are current enough. So a call first waits in two cases:
//   * The member has just started, and has not yet caught up as far as the rule demands. It may not even know that
//     authentication is enabled.
//   * The call's token comes from a login whose log entry this member has not applied yet.
#pragma once

#include <cstdint>
#include <string>

#include "api/service/call.h"
#include "api/service/service_context.h"

namespace regent::api {

// Returns the value by which a cluster recognizes calls that it has forwarded to itself. In a live move (an online
// migration), this cluster follows another server, the source, and forwards calls to it. If the source's address leads
// back to this cluster, that would be a loop. So the move sends this value as the metadata client-api-version, and
// Guard refuses such calls with FailedPrecondition and kCallOfOwnMove. The cluster ID of a response cannot reveal the
// loop, because an etcd with the same peer URLs and token has the same ID. Spares (nodes that only forward) pass this
// metadata on, and etcd only counts it.
std::string ApiVersionOfMove(uint64_t cluster_id);
inline constexpr char kCallOfOwnMove[] = "the server is this cluster itself";

// Returns `method` with the check in front of its handler. `context` must outlive the result and its calls.
Method Guard(ServiceContext& context, Method method);

}  // namespace regent::api
