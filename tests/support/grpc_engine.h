// An RPC engine on gRPC C++ with completion queues, for tests. Send and Finish start writing immediately, on the
// caller's thread.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "server/base/runtime/metrics.h"
#include "server/transport/grpc/rpc_engine.h"

namespace regent::server {

// Starts the engine. `metrics` must outlive it.
absl::StatusOr<std::unique_ptr<RpcEngine>> StartGrpcEngine(RpcEngine::Options options, Metrics& metrics);

}  // namespace regent::server
