// The running calls of a GrpcClient, and the thread that completes their operations. The response of a unary call is held as a whole.
//
// Threads: any.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <thread>

#include "server/base/runtime/mutex.h"
#include "server/base/runtime/response_memory.h"
#include "server/transport/forward/channel.h"

namespace grpc {
class Channel;
class CompletionQueue;
}  // namespace grpc

namespace regent::server {

struct GrpcConnection {
  std::shared_ptr<grpc::Channel> channel;
  std::atomic<MonotonicTime> heard{};
};

class GrpcCalls {
 public:
  class Running;

  explicit GrpcCalls(const ResponseMemory& memory);
  ~GrpcCalls();  // REQUIRES: Stop has returned

  // As in Channel.
  Channel::Cancel Unary(std::shared_ptr<GrpcConnection> on, const CallHeader& header, std::string_view request,
                        api::Done<api::WireMessage> done);
  std::unique_ptr<api::StreamHandler> Stream(std::shared_ptr<GrpcConnection> on, const CallHeader& header,
                                             std::shared_ptr<api::Call> receiver);
  void Abort(const GrpcConnection* on, Channel::Calls which, const absl::Status& why);  // null: on all connections
  void Stop();

 private:
  // Operations may be started between a successful Begin and End.
  bool Begin(std::shared_ptr<Running> call);
  void End(const Running& call);
  void Run();

  const ResponseMemory& memory_;
  const std::unique_ptr<grpc::CompletionQueue> queue_;
  Mutex mutex_;
  std::map<const Running*, std::shared_ptr<Running>> running_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace regent::server
