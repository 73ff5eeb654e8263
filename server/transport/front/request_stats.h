// Logs unary RPCs that took too long, with etcd's log line "request stats": start time, time spent, remote, response
// type, request count and size, response count and size, request content. Values never appear in it. If the
// client traces the call, the line also has its "trace id".
//
// The time is measured from the call of the handler to the end of the RPC. A fast RPC costs only two clock reads and a
// copy of its request if that is short. A long request is converted to its text immediately, because the text is
// shorter.
//
// Threads: the same as for the wrapped methods.
#pragma once

#include <vector>

#include "api/service/call.h"
#include "server/base/runtime/loop.h"

namespace regent::server {

// Wraps the methods so that calls that take longer than `expected` are logged.
std::vector<api::Method> WithRequestStats(std::vector<api::Method> methods, Duration expected);

}  // namespace regent::server
