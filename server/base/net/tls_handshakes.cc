#include "server/base/net/tls_handshakes.h"

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <utility>

#include "glog/logging.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/thread_loop.h"
#include "server/base/runtime/thread_priority.h"

namespace regent::server {
namespace {

constexpr uint64_t kWakeEvent = 0;
constexpr int kNiceness = 5;  // about a third of the CPU time when all other threads are busy

// The address without the port; empty for a unix socket.
std::string HostOf(const std::string& peer) {
  if (peer.empty() || peer == "@") return "";
  const std::string host = peer.substr(0, peer.rfind(':'));
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

bool ChoseHttp2(const SSL* ssl) {
  const unsigned char* name = nullptr;
  unsigned int size = 0;
  SSL_get0_alpn_selected(ssl, &name, &size);
  return std::string_view(reinterpret_cast<const char*>(name), size) == "h2";
}

// RFC 9113, section 9.2.2: with TLS 1.2, HTTP/2 needs an ephemeral key exchange and authenticated encryption.
bool IsStrongEnoughForHttp2(const SSL* ssl) {
  if (SSL_version(ssl) >= TLS1_3_VERSION) return true;
  const SSL_CIPHER* const suite = SSL_get_current_cipher(ssl);
  const int exchange = SSL_CIPHER_get_kx_nid(suite);
  return SSL_CIPHER_is_aead(suite) == 1 && (exchange == NID_kx_ecdhe || exchange == NID_kx_dhe);
}

}  // namespace

TlsHandshakes::TlsHandshakes(std::unique_ptr<ServerTls> tls, Duration timeout, size_t pending_max, Events events)
    : tls_(std::move(tls)),
      timeout_(timeout),
      pending_max_(std::min({pending_max, kPendingMax, static_cast<size_t>(DescriptorsForClients()) / 2})),
      events_(std::move(events)),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {
  PCHECK(epoll_.get() >= 0 && wake_.get() >= 0);
  epoll_event event{.events = EPOLLIN, .data = {.u64 = kWakeEvent}};
  PCHECK(epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, wake_.get(), &event) == 0);
}

TlsHandshakes::~TlsHandshakes() { Stop(); }

void TlsHandshakes::Start() {
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "handshakes");
}

void TlsHandshakes::Stop() {
  if (!thread_.joinable()) return;
  stopping_.store(true);
  const uint64_t one = 1;
  (void)!write(wake_.get(), &one, sizeof one);  // fails only if a wake-up is already pending
  thread_.join();
  pending_.clear();
}

void TlsHandshakes::Add(OwnedFd fd, size_t address) {
  {
    const MutexLock lock(mutex_);
    arrived_.push_back(
        {.fd = std::move(fd), .stream = nullptr, .address = address, .deadline = SteadyNow() + timeout_});
  }
  const uint64_t one = 1;
  (void)!write(wake_.get(), &one, sizeof one);
}

void TlsHandshakes::Run() {
  ThreadLoop::NeverHelpOnThisThread();
  LowerThreadPriority(kNiceness);
  std::array<epoll_event, 64> ready;
  while (!stopping_.load()) {
    const int count = epoll_wait(epoll_.get(), ready.data(), ready.size(), TimeoutMilliseconds(SteadyNow()));
    PCHECK(count >= 0 || errno == EINTR) << "epoll_wait";
    for (int i = 0; i < count; ++i) {
      const uint64_t id = ready[static_cast<size_t>(i)].data.u64;
      id == kWakeEvent ? Adopt() : Advance(id);
    }
    DropOverdue(SteadyNow());
  }
}

void TlsHandshakes::Adopt() {
  uint64_t wakes = 0;
  (void)!read(wake_.get(), &wakes, sizeof wakes);
  std::vector<Pending> arrived;
  {
    const MutexLock lock(mutex_);
    arrived.swap(arrived_);
  }
  for (Pending& pending : arrived) {
    const int fd = pending.fd.get();
    const uint64_t id = ++last_id_;
    epoll_event event{.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, .data = {.u64 = id}};
    if (epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) != 0) {
      PLOG(ERROR) << "closing a new connection: cannot watch its socket";
      continue;
    }
    pending_.emplace(id, std::move(pending));
  }
  while (pending_.size() > pending_max_) {
    Fail(pending_.begin()->second, "too many handshakes at once: dropped the oldest one");
    pending_.erase(pending_.begin());
  }
}

void TlsHandshakes::Advance(uint64_t id) {
  const auto found = pending_.find(id);
  if (found == pending_.end()) return;
  Pending& pending = found->second;
  if (pending.stream == nullptr && !Begin(pending)) return;
  const ByteStream::Progress progress = pending.stream->Handshake();
  if (progress == ByteStream::Progress::kWait) return;
  Pending ended = std::move(pending);
  pending_.erase(found);
  if (progress == ByteStream::Progress::kDone) return Finish(std::move(ended));
  Fail(ended, progress == ByteStream::Progress::kClosed ? "EOF" : ended.stream->error());
}

// Creates the OpenSSL connection when the first bytes arrive. Returns false if there are none yet.
bool TlsHandshakes::Begin(Pending& pending) {
  char first = 0;
  if (recv(pending.fd.get(), &first, 1, MSG_PEEK) < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) return false;
  SslHandle ssl = tls_->NewSession();
  CHECK(ssl != nullptr) << "out of memory";
  pending.peer = PeerText(pending.fd.get());
  pending.stream = std::make_unique<ByteStream>(std::move(pending.fd), std::move(ssl));
  return true;
}

void TlsHandshakes::Finish(Pending pending) {
  ByteStream& stream = *pending.stream;
  epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, stream.fd(), nullptr);
  const absl::Status allowed = CheckCaller(stream, tls_->options(), HostOf(pending.peer));
  if (!allowed.ok()) return Fail(pending, std::string(allowed.message()));
  const bool is_http2 = ChoseHttp2(stream.ssl());
  if (is_http2 && !IsStrongEnoughForHttp2(stream.ssl())) {
    return Fail(pending, "HTTP/2 does not allow the cipher suite " + std::string(SSL_get_cipher(stream.ssl())));
  }
  std::string common_name = PeerCommonName(stream.ssl());
  events_.on_ready(pending.address,
                   {.stream = std::move(stream), .is_http2 = is_http2, .common_name = std::move(common_name)});
}

void TlsHandshakes::Fail(const Pending& pending, std::string_view why) {
  events_.on_failed(why, pending.stream != nullptr ? pending.peer : PeerText(pending.fd.get()));
}

void TlsHandshakes::DropOverdue(MonotonicTime now) {
  while (!pending_.empty() && pending_.begin()->second.deadline <= now) {
    Fail(pending_.begin()->second, "the handshake took too long");
    pending_.erase(pending_.begin());
  }
}

int TlsHandshakes::TimeoutMilliseconds(MonotonicTime now) const {
  if (pending_.empty()) return -1;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(pending_.begin()->second.deadline - now);
  return static_cast<int>(std::clamp<int64_t>(left.count(), 0, 60'000));
}

}  // namespace regent::server
