#include "server/move/grpc_source.h"

#include "api/contract/errors.h"
#include "server/config/url.h"
#include "server/runtime/pool.h"
#include "server/spare/grpc_calls.h"

namespace regent::server {
namespace {

class ChannelToEtcd final : public SourceChannel {
 public:
  ChannelToEtcd(GrpcClient& client, std::shared_ptr<GrpcChannel> channel, const ResponseMemory& memory)
      : client_(client), channel_(std::move(channel)), memory_(memory) {}

  bool is_connected() const override { return channel_->is_connected(); }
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
    GrpcClient& calls = client();
    const SocketAddress address{.is_unix = url.is_unix(), .host = url.host, .port = static_cast<uint16_t>(url.port)};
    return std::make_shared<ChannelToEtcd>(calls, GrpcClient::OpenEtcd(address, url.is_secure() ? &tls : nullptr),
                                           *memory_);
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
