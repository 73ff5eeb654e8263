// Translates validated settings into the options of the server's parts. The server adds the callbacks that connect them.
#pragma once

#include <vector>

#include "server/config/settings.h"
#include "server/replica/node_options.h"
#include "server/rpc/http_endpoints.h"
#include "server/rpc/rpc_engine.h"
#include "storage/data_folder.h"

namespace regent::server {

NodeOptions MakeNodeOptions(const Settings& settings, int64_t quota_bytes, const storage::NodeFacts& facts);
RpcEngine::Options MakeEngineOptions(const Settings& settings, std::vector<api::Method> methods);
HttpEndpoints::Options MakeHttpOptions(const Settings& settings);

// Large enough to read every value that can be written, also as JSON.
size_t ResponseMemoryBytes(const Settings& settings);

// Larger messages are refused unread.
size_t MessageBytesMax(const Settings& settings);

}  // namespace regent::server
