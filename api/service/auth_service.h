// etcdserverpb.Auth. Every call first waits like a linearizable read. A change that would fail or change nothing is
// answered without a log entry, and before a password is hashed. The state machine checks all others again.
#pragma once

#include <vector>

#include "api/service/call.h"
#include "api/service/service_context.h"

namespace regent::api {

// `context` must outlive the methods and their calls.
std::vector<Method> AuthMethods(ServiceContext& context);

}  // namespace regent::api
