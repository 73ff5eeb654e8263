// The asynchronous core of GrpcClient (grpc_client.h), with which a node forwards calls to other servers. It runs the
// calls of all connections on one completion queue of gRPC C++, owns the thread that polls the queue, and tracks the
// running calls so that they can be aborted. The response of a unary call is held in memory as a whole.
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

// A connection to one server.
struct GrpcConnection {
  std::shared_ptr<grpc::Channel> channel;
  std::atomic<MonotonicTime> heard{};  // when the server's last message arrived
};

class GrpcCalls {
 public:
  class Running;  // one call in progress

  // Starts the thread. While `memory`, the budget for responses, is overrun, a large message aborts its stream.
  explicit GrpcCalls(const ResponseMemory& memory);
  ~GrpcCalls();  // REQUIRES: Stop has returned

  // Implement Channel::Unary and Channel::Stream (channel.h) on the connection `on`.
  Channel::Cancel Unary(std::shared_ptr<GrpcConnection> on, const CallHeader& header, std::string_view request,
                        api::Done<api::WireMessage> done);
  std::unique_ptr<api::StreamHandler> Stream(std::shared_ptr<GrpcConnection> on, const CallHeader& header,
                                             std::shared_ptr<api::Call> receiver);
  // Ends the selected calls on the connection `on` with the status `why`. If `on` is null, on all connections.
  void Abort(const GrpcConnection* on, Channel::Calls which, const absl::Status& why);
  // Ends all calls with ErrStopped, also later ones, and joins the thread.
  void Stop();

 private:
  // A call may start gRPC operations only between a successful Begin and End. Begin fails after Stop.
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
