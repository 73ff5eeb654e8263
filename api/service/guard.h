// Puts a method behind its rule (api/contract/permissions.h). Services guards every method.
//
// A decision needs users and roles that are new enough. So a call first waits in two cases:
//   * The member has started, and is not yet as far as the rule demands. It may not even know that authentication is
//     enabled.
//   * The token comes from a login that this member has not applied yet.
#pragma once

#include <cstdint>
#include <string>

#include "api/service/call.h"
#include "api/service/service_context.h"

namespace regent::api {

// The client-api-version with which a live move of this cluster calls its source. The cluster refuses such calls, so that it never
// follows or forwards to itself. The cluster ID of a response cannot show that: an etcd with the same peer URLs and token has the
// same ID. Spares pass this metadata on, and etcd only counts it.
std::string ApiVersionOfMove(uint64_t cluster_id);
inline constexpr char kCallOfOwnMove[] = "the server is this cluster itself";

// `context` must outlive the method and its calls.
Method Guard(ServiceContext& context, Method method);

}  // namespace regent::api
