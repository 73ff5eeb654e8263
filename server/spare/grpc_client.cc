#include "server/spare/grpc_client.h"

#include <grpc/support/log.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <pthread.h>

#include <cstdlib>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "api/contract/errors.h"
#include "glog/logging.h"
#include "server/net/ip_address.h"
#include "server/net/public_key.h"
#include "server/runtime/clock.h"
#include "server/runtime/thread_priority.h"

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
  const bool is_ipv6 = address.host.find(':') != std::string::npos;
  return (!IsIpAddress(address.host) ? "dns:///" : is_ipv6 ? "ipv6:" : "ipv4:") + ToText(address);
}

grpc::ChannelArguments ArgumentsOfChannel(Duration patience) {
  grpc::ChannelArguments arguments;
  for (const char* off :
       {GRPC_ARG_ENABLE_RETRIES, GRPC_ARG_ENABLE_HTTP_PROXY, GRPC_ARG_ENABLE_CHANNELZ, GRPC_ARG_HTTP2_BDP_PROBE})
    arguments.SetInt(off, 0);
  arguments.SetInt(GRPC_ARG_MINIMAL_STACK, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_DEADLINE_CHECKS, 1);  // which the minimal stack lacks
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kUnreadBytesMax);
  arguments.SetInt(GRPC_ARG_MAX_METADATA_SIZE, kTrailerBytesMax);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
                   static_cast<int>(patience / std::chrono::milliseconds(1)));  // also the timeout of an attempt
  arguments.SetMaxReceiveMessageSize(-1);
  return arguments;
}

}  // namespace

bool GrpcChannel::is_connected() const { return channel_->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY; }

void GrpcChannel::OnMessage() { heard_.store(SteadyNow(), std::memory_order_relaxed); }

GrpcClient::GrpcClient(std::string certificate, std::string private_key)
    : certificate_(std::move(certificate)),
      private_key_(std::move(private_key)),
      queue_(std::make_unique<grpc::CompletionQueue>()) {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);  // on in Debian's build, and costly
  gpr_set_log_function([](gpr_log_func_args* line) {
    if (std::string_view(line->message) == "Corruption detected.")
      return;  // any alert of TLS, which the next line names
    LOG_EVERY_N(WARNING, 100) << "gRPC: " << line->message;
  });
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "forward");
}

GrpcClient::~GrpcClient() { CHECK(!thread_.joinable()) << "destroyed before Stop"; }

std::shared_ptr<GrpcChannel> GrpcClient::Open(const SocketAddress& address, const std::string& key,
                                              Duration patience) const {
  // No authority counts. Without one of its own, gRPC would load those of the system.
  tls::TlsChannelCredentialsOptions options;
  options.set_certificate_provider(std::make_shared<tls::StaticDataCertificateProvider>(
      certificate_, std::vector<tls::IdentityKeyCertPair>{{private_key_, certificate_}}));
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
  options.set_verify_server_certs(false);
  options.set_check_call_host(false);
  options.set_certificate_verifier(tls::ExternalCertificateVerifier::Create<KeyVerifier>(key));

  return std::make_shared<GrpcChannel>(
      grpc::CreateCustomChannel(TargetOf(address), tls::TlsCredentials(options), ArgumentsOfChannel(patience)));
}

// Pings end the connection to a machine that has lost its power. etcd tolerates one in five seconds.
std::shared_ptr<GrpcChannel> GrpcClient::OpenEtcd(const SocketAddress& address, const EtcdTls* tls) {
  grpc::ChannelArguments arguments = ArgumentsOfChannel(std::chrono::seconds(3));
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 250);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 10'000);
  const auto credentials = tls == nullptr
                               ? grpc::InsecureChannelCredentials()
                               : grpc::SslCredentials({tls->authorities, tls->private_key, tls->certificate});
  return std::make_shared<GrpcChannel>(grpc::CreateCustomChannel(TargetOf(address), credentials, arguments),
                                       GrpcChannel::To::kEtcd);
}

void GrpcClient::Abort(absl::FunctionRef<bool(const GrpcChannel&, const Forwarded&)> selects, const absl::Status& why) {
  std::vector<std::shared_ptr<Forwarded>> selected;
  {
    const MutexLock lock(mutex_);
    for (const auto& [call, running] : running_) {
      if (selects(*running.channel, *call)) selected.push_back(running.call);
    }
  }
  for (const std::shared_ptr<Forwarded>& call : selected) call->Abort(why);
}

void GrpcClient::Stop() {
  {
    const MutexLock lock(mutex_);
    if (std::exchange(stopping_, true)) return;
    if (running_.empty()) queue_->Shutdown();
  }
  Abort([](const GrpcChannel&, const Forwarded&) { return true; }, api::ErrStopped());
  thread_.join();
}

bool GrpcClient::Begin(std::shared_ptr<Forwarded> call, const GrpcChannel& channel) {
  const MutexLock lock(mutex_);
  const Forwarded* const key = call.get();
  if (!stopping_) running_.emplace(key, Running{std::move(call), &channel});
  return !stopping_;
}

void GrpcClient::End(const Forwarded& call) {
  const MutexLock lock(mutex_);
  running_.erase(&call);
  if (stopping_ && running_.empty()) queue_->Shutdown();
}

void GrpcClient::Run() {
  PreferShortTimeSlice();
  void* tag = nullptr;
  bool ok = false;
  while (queue_->Next(&tag, &ok)) (*std::unique_ptr<Completion>(static_cast<Completion*>(tag)))(ok);
}

}  // namespace regent::server
