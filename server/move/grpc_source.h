// The seams of move_options.h for the server: gRPC C++ and threads. Nothing starts before it is needed.
//
// Threads: any.
#pragma once

#include <memory>
#include <utility>

#include "server/move/move_options.h"
#include "server/runtime/response_memory.h"
#include "server/spare/grpc_client.h"

namespace regent::server {

class GrpcSource {
 public:
  explicit GrpcSource(std::shared_ptr<const ResponseMemory> memory) : memory_(std::move(memory)) {}
  ~GrpcSource() { Stop(); }

  // They refer to this object.
  MoveOptions Options();
  // Ends all calls with ErrStopped, also later ones.
  void Stop();

 private:
  GrpcClient& client();

  const std::shared_ptr<const ResponseMemory> memory_;
  Mutex mutex_;
  std::unique_ptr<GrpcClient> client_ ABSL_GUARDED_BY(mutex_);
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace regent::server
