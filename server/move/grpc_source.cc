#include "server/move/grpc_source.h"

#include <poll.h>

#include <algorithm>

#include "api/contract/errors.h"
#include "server/config/url.h"
#include "server/net/look_up.h"
#include "server/runtime/pool.h"
#include "server/spare/grpc_calls.h"

namespace regent::server {
namespace {

bool AcceptsConnection(const SocketAddress& address) {
  constexpr int kPatienceMilliseconds = 1000;
  const absl::StatusOr<OwnedFd> socket = BeginConnect(address);
  if (!socket.ok()) return false;
  pollfd connected{.fd = socket->get(), .events = POLLOUT};
  return poll(&connected, 1, kPatienceMilliseconds) == 1 && ConnectError(socket->get()) == 0;
}

class ChannelToEtcd final : public SourceChannel {
 public:
  ChannelToEtcd(GrpcClient& client, SocketAddress address, const GrpcClient::EtcdTls* tls, const ResponseMemory& memory)
      : client_(client), address_(std::move(address)), channel_(GrpcClient::OpenEtcd(address_, tls)), memory_(memory) {}

  bool is_connected() const override { return channel_->is_connected(); }
  bool IsListening() override {
    if (address_.is_unix) return AcceptsConnection(address_);
    return std::ranges::any_of(
        LookUp(address_.host).value_or(std::vector<std::string>()),
        [this](const std::string& ip) { return AcceptsConnection({.host = ip, .port = address_.port}); });
  }
  void Unary(const char* path, std::shared_ptr<api::Call> call, std::string_view request) override {
    ForwardUnary(client_, path, call, request)->Start(channel_);
  }
  std::unique_ptr<api::StreamHandler> Stream(const char* path, std::shared_ptr<api::Call> call) override {
    ForwardedStream stream = ForwardStream(client_, path, std::move(call), memory_);
    stream.call->Start(channel_);
    return std::move(stream.handler);
  }
  void Abort(Calls which) override {
    const auto selects = [&](const GrpcChannel& channel, const Forwarded& call) {
      return &channel == channel_.get() && (which == Calls::kAll || call.is_stream());
    };
    client_.Abort(selects, api::ErrTimeoutDueToConnectionLost());
  }

 private:
  GrpcClient& client_;
  const SocketAddress address_;
  const std::shared_ptr<GrpcChannel> channel_;
  const ResponseMemory& memory_;
};

class ThreadWorker final : public MoveWorker {
 public:
  explicit ThreadWorker(const std::string& name) : thread_(name, 1) {}

  void Post(Loop::Task task) override { thread_.Post(std::move(task)); }
  void Block(Duration duration) override {
    const MutexLock lock(mutex_);
    if (!is_woken_) woken_.WaitUntil(mutex_, thread_.Now() + duration);
    is_woken_ = false;
  }
  void Wake() override {
    const MutexLock lock(mutex_);
    is_woken_ = true;
    woken_.NotifyOne();
  }
  void Stop() override { thread_.Stop(); }

 private:
  Mutex mutex_;
  Condition woken_;
  bool is_woken_ ABSL_GUARDED_BY(mutex_) = false;
  Pool thread_;
};

}  // namespace

MoveOptions GrpcSource::Options() {
  const auto open = [this](const std::string& text, const storage::MoveSource& source) {
    const Url url = ParseUrl(text).value();
    const GrpcClient::EtcdTls tls{source.authorities, source.certificate, source.key};
    const SocketAddress address{.is_unix = url.is_unix(), .host = url.host, .port = static_cast<uint16_t>(url.port)};
    return std::make_shared<ChannelToEtcd>(client(), address, url.is_secure() ? &tls : nullptr, *memory_);
  };
  return {.open_channel = open,
          .new_worker = [](const std::string& name) { return std::make_shared<ThreadWorker>(name); }};
}

GrpcClient& GrpcSource::client() {
  const MutexLock lock(mutex_);
  if (client_ == nullptr) client_ = std::make_unique<GrpcClient>("", "");
  if (is_stopped_) client_->Stop();
  return *client_;
}

void GrpcSource::Stop() {
  const MutexLock lock(mutex_);
  is_stopped_ = true;
  if (client_ != nullptr) client_->Stop();
}

}  // namespace regent::server
