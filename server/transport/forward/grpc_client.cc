#include "server/transport/forward/grpc_client.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <poll.h>

#include <algorithm>
#include <climits>
#include <cstdlib>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "server/base/net/ip_address.h"
#include "server/base/net/look_up.h"
#include "server/base/net/public_key.h"
#include "server/base/runtime/clock.h"
#include "server/transport/forward/grpc_calls.h"

namespace regent::server {
namespace {

namespace tls = grpc::experimental;

constexpr int kUnreadBytesMax = 128 << 10;  // of a stream whose client does not read
constexpr int kTrailerBytesMax = 64 << 10;

// gRPC's default, c-ares, reads only /etc/hosts and DNS. "native" is getaddrinfo, as members use it, and so follows nsswitch.conf.
// Only the environment selects it, which must not change once there are threads.
[[gnu::constructor]] void UseSystemResolver() { ::setenv("GRPC_DNS_RESOLVER", "native", /*overwrite=*/1); }

class KeyVerifier final : public tls::ExternalCertificateVerifier {
 public:
  explicit KeyVerifier(std::string key) : key_(std::move(key)) {}

  bool Verify(tls::TlsCustomVerificationCheckRequest* request, std::function<void(grpc::Status)>,
              grpc::Status* result) override {
    const grpc::string_ref certificate = request->peer_cert();
    const bool is_member = !key_.empty() && PemKeyDigest({certificate.data(), certificate.size()}) == key_;
    *result = is_member ? grpc::Status::OK : grpc::Status(grpc::UNAUTHENTICATED, "the other side has another key");
    return true;
  }
  void Cancel(tls::TlsCustomVerificationCheckRequest*) override {}

 private:
  const std::string key_;
};

std::string TargetOf(const SocketAddress& address) {
  if (address.is_unix) return "unix:" + address.host;
  const bool is_ipv6 = address.host.contains(':');
  return (!IsIpAddress(address.host) ? "dns:///" : is_ipv6 ? "ipv6:" : "ipv4:") + ToText(address);
}

int Milliseconds(Duration time) { return static_cast<int>(time / std::chrono::milliseconds(1)); }

grpc::ChannelArguments ArgumentsOfChannel(Duration timeout) {
  grpc::ChannelArguments arguments;
  for (const char* off :
       {GRPC_ARG_ENABLE_RETRIES, GRPC_ARG_ENABLE_HTTP_PROXY, GRPC_ARG_ENABLE_CHANNELZ, GRPC_ARG_HTTP2_BDP_PROBE})
    arguments.SetInt(off, 0);
  arguments.SetInt(GRPC_ARG_MINIMAL_STACK, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_DEADLINE_CHECKS, 1);  // which the minimal stack lacks
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, 500);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kUnreadBytesMax);
  arguments.SetInt(GRPC_ARG_MAX_METADATA_SIZE, kTrailerBytesMax);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, Milliseconds(timeout));  // also the timeout of an attempt
  arguments.SetMaxReceiveMessageSize(-1);
  return arguments;
}

bool AcceptsConnection(const SocketAddress& address) {
  constexpr int kTimeoutMilliseconds = 1000;
  const absl::StatusOr<OwnedFd> socket = BeginConnect(address);
  if (!socket.ok()) return false;
  pollfd connected{.fd = socket->get(), .events = POLLOUT};
  return poll(&connected, 1, kTimeoutMilliseconds) == 1 && ConnectError(socket->get()) == 0;
}

class GrpcChannel final : public Channel, public std::enable_shared_from_this<GrpcChannel> {
 public:
  GrpcChannel(GrpcCalls& calls, SocketAddress address, std::shared_ptr<grpc::ChannelCredentials> credentials,
              const grpc::ChannelArguments& arguments)
      : calls_(calls), address_(std::move(address)), credentials_(std::move(credentials)), arguments_(arguments) {}

  bool is_connected() const override {
    return main_->channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
  }
  MonotonicTime heard() const override { return main_->heard.load(std::memory_order_relaxed); }

  // A refusal is a sign of life, too.
  void Ping() override {
    if (is_pinging_.exchange(true)) return;
    if (for_pings_ == nullptr) for_pings_ = Connect();
    calls_.Unary(for_pings_, {"/grpc.health.v1.Health/Check", SteadyNow() + std::chrono::seconds(3)}, "",
                 [self = shared_from_this()](const absl::StatusOr<api::WireMessage>& answer) {
                   if (!absl::IsUnavailable(answer.status()) && !absl::IsDeadlineExceeded(answer.status()))
                     self->main_->heard.store(SteadyNow(), std::memory_order_relaxed);
                   self->is_pinging_.store(false);
                 });
  }
  bool IsListening() override {
    if (address_.is_unix) return AcceptsConnection(address_);
    return std::ranges::any_of(
        LookUp(address_.host).value_or(std::vector<std::string>()),
        [this](const std::string& ip) { return AcceptsConnection({.host = ip, .port = address_.port}); });
  }

  Cancel Unary(const CallHeader& header, std::string_view request, api::Done<api::WireMessage> done) override {
    return calls_.Unary(main_, header, request, std::move(done));
  }
  std::unique_ptr<api::StreamHandler> Stream(const CallHeader& header, std::shared_ptr<api::Call> receiver) override {
    return calls_.Stream(main_, header, std::move(receiver));
  }
  void Abort(Calls which) override { calls_.Abort(main_.get(), which, api::ErrTimeoutDueToConnectionLost()); }

 private:
  std::shared_ptr<GrpcConnection> Connect() const {
    auto connection = std::make_shared<GrpcConnection>();
    connection->channel = grpc::CreateCustomChannel(TargetOf(address_), credentials_, arguments_);
    return connection;
  }

  GrpcCalls& calls_;
  const SocketAddress address_;
  const std::shared_ptr<grpc::ChannelCredentials> credentials_;
  const grpc::ChannelArguments arguments_;
  const std::shared_ptr<GrpcConnection> main_ = Connect();
  std::atomic<bool> is_pinging_{false};
  std::shared_ptr<GrpcConnection> for_pings_;  // owned by whoever has set the flag
};

}  // namespace

GrpcClient::GrpcClient(std::shared_ptr<const ResponseMemory> memory) : memory_(std::move(memory)) {}

GrpcClient::~GrpcClient() { Stop(); }

OpenMemberChannel GrpcClient::ToMembers(std::string certificate, std::string private_key) {
  return [this, certificate = std::move(certificate), private_key = std::move(private_key)](
             const SocketAddress& address, const std::string& key, Duration timeout) {
    GrpcCalls& running = calls();
    // No authority counts. Without one of its own, gRPC would load those of the system.
    tls::TlsChannelCredentialsOptions options;
    options.set_certificate_provider(std::make_shared<tls::StaticDataCertificateProvider>(
        certificate, std::vector<tls::IdentityKeyCertPair>{{private_key, certificate}}));
    options.watch_root_certs();
    options.watch_identity_key_cert_pairs();
    options.set_verify_server_certs(false);
    options.set_check_call_host(false);
    options.set_certificate_verifier(tls::ExternalCertificateVerifier::Create<KeyVerifier>(key));
    // Ping cannot tell a slow upload from one that is stuck, but TCP can. gRPC sets TCP_USER_TIMEOUT only with keepalives.
    grpc::ChannelArguments arguments = ArgumentsOfChannel(timeout);
    arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, INT_MAX - 1);
    arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, Milliseconds(std::max<Duration>(timeout, std::chrono::seconds(3))));
    return std::make_shared<GrpcChannel>(running, address, tls::TlsCredentials(options), arguments);
  };
}

// Pings end the connection to a machine that has lost its power. etcd tolerates one in five seconds.
std::shared_ptr<Channel> GrpcClient::OpenEtcd(const SocketAddress& address, const EtcdTls* tls) {
  GrpcCalls& running = calls();
  grpc::ChannelArguments arguments = ArgumentsOfChannel(std::chrono::seconds(3));
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 250);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 10'000);
  const auto credentials = tls == nullptr
                               ? grpc::InsecureChannelCredentials()
                               : grpc::SslCredentials({tls->authorities, tls->private_key, tls->certificate});
  return std::make_shared<GrpcChannel>(running, address, credentials, arguments);
}

GrpcCalls& GrpcClient::calls() {
  const MutexLock lock(mutex_);
  if (calls_ == nullptr) {
    calls_ = std::make_unique<GrpcCalls>(*memory_);
    if (is_stopped_) calls_->Stop();
  }
  return *calls_;
}

void GrpcClient::Stop() {
  GrpcCalls* running = nullptr;
  {
    const MutexLock lock(mutex_);
    is_stopped_ = true;
    running = calls_.get();
  }
  if (running != nullptr) running->Stop();
}

}  // namespace regent::server
