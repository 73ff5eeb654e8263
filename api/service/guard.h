// Puts a method behind its rule (api/contract/permissions.h). Services guards every method.
//
// A decision needs users and roles that are new enough. So a call first waits in two cases:
//   * The member has started, and is not yet as far as the rule demands. It may not even know that authentication is
//     enabled.
//   * The token comes from a login that this member has not applied yet.
#pragma once

#include "api/service/call.h"
#include "api/service/service_context.h"

namespace regent::api {

// `context` must outlive the method and its calls.
Method Guard(ServiceContext& context, Method method);

}  // namespace regent::api
