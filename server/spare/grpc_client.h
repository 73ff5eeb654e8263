// The connections from a spare to members, or from a member to etcd, with the generic client of gRPC C++. It repeats no call.
//
// Threads: any. One thread of the client completes all operations.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <thread>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "server/net/socket.h"
#include "server/runtime/loop.h"
#include "server/runtime/mutex.h"
#include "server/spare/member_channel.h"

namespace grpc {
class Channel;
class CompletionQueue;
}  // namespace grpc

namespace regent::server {

// The connection to one member. It is made by the first call, and only if the member proves to have the expected key.
class GrpcChannel final : public MemberChannel {
 public:
  // A member is told who the caller is (spare_wire.h). etcd gets the call's token, and its status stays as it is.
  enum class To : uint8_t { kMember, kEtcd };

  explicit GrpcChannel(std::shared_ptr<grpc::Channel> channel, To to = To::kMember)
      : channel_(std::move(channel)), to_(to) {}

  const std::shared_ptr<grpc::Channel>& get() const { return channel_; }
  bool leads_to_etcd() const { return to_ == To::kEtcd; }
  bool is_connected() const override;
  MonotonicTime heard() const override { return heard_.load(std::memory_order_relaxed); }
  void OnMessage();

 private:
  const std::shared_ptr<grpc::Channel> channel_;
  const To to_;
  std::atomic<MonotonicTime> heard_{};
};

// A call on its way to a member (grpc_calls.h).
class Forwarded {
 public:
  virtual ~Forwarded() = default;
  // At most once. Does nothing after Abort.
  virtual void Start(std::shared_ptr<GrpcChannel> channel) = 0;
  // The client gets `why`, and the call on the member is cancelled.
  virtual void Abort(const absl::Status& why) = 0;
  virtual bool is_stream() const = 0;
};

class GrpcClient {
 public:
  // The texts of this node's files (server/net/self_certificate.h).
  GrpcClient(std::string certificate, std::string private_key);
  ~GrpcClient();  // REQUIRES: Stop has returned

  // `key`: as api::Member::key. `patience`: for making the connection.
  std::shared_ptr<GrpcChannel> Open(const SocketAddress& address, const std::string& key, Duration patience) const;
  struct EtcdTls {
    std::string authorities, certificate, private_key;  // PEM; the last two may be empty
  };
  // `tls` may be null. The channel connects again by itself.
  static std::shared_ptr<GrpcChannel> OpenEtcd(const SocketAddress& address, const EtcdTls* tls);
  // Aborts the running calls that `selects` picks.
  void Abort(absl::FunctionRef<bool(const GrpcChannel&, const Forwarded&)> selects, const absl::Status& why);
  // Aborts all calls and waits for their end.
  void Stop();

  // For the calls. Operations may be started between a successful Begin and End.
  bool Begin(std::shared_ptr<Forwarded> call, const GrpcChannel& channel);
  void End(const Forwarded& call);
  grpc::CompletionQueue* queue() { return queue_.get(); }
  using Completion = absl::AnyInvocable<void(bool ok)>;
  static void* Tag(Completion completion) { return new Completion(std::move(completion)); }

 private:
  struct Running {
    std::shared_ptr<Forwarded> call;
    const GrpcChannel* channel = nullptr;  // which the call keeps
  };

  void Run();

  const std::string certificate_, private_key_;
  const std::unique_ptr<grpc::CompletionQueue> queue_;
  Mutex mutex_;
  std::map<const Forwarded*, Running> running_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace regent::server
