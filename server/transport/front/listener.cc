#include "server/transport/front/listener.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <map>
#include <string_view>
#include <thread>
#include <unordered_map>
#include <utility>

#include "server/base/net/accepting.h"
#include "server/base/net/socket.h"
#include "server/base/net/tls_handshakes.h"
#include "server/base/runtime/allocation_cache.h"
#include "server/transport/front/listener_mailbox.h"
#include "server/transport/http/client_refusals.h"
#include "server/transport/http/http_connection.h"
#include "server/transport/json/json_routes.h"

namespace regent::server {
namespace {

constexpr std::string_view kHttp2Preface = "PRI";  // the first bytes; no HTTP/1.1 method begins like this
constexpr int kEventsPerTurn = 256;
constexpr int kHttpReceiveBufferBytes = 64 * 1024;  // the kernel doubles it, to its usual initial size
constexpr size_t kClosedForDescriptors = 32;        // idle connections to close when file descriptors run out
constexpr size_t kQuietKept = 64;  // without room for clients; those that were just accepted are quiet, too
constexpr size_t kSocketBytes = 4 << 10;

// Without SETTINGS before it, the client's attempt fails. It then waits before the next one, and uses its other endpoints.
std::string GoAwayFrame(std::string_view why) {
  constexpr std::string_view kRest("\x07\0\0\0\0\0\0\0\0\0\0\0\0\x0b", 14);  // no stream; ENHANCE_YOUR_CALM
  std::string frame(2, '\0');
  frame += static_cast<char>(8 + why.size());
  return frame.append(kRest).append(why);
}

// Time in ticks of one second, which is precise enough here.
using Ticks = int64_t;

// Connections in the order in which they entered their phase. The first one is closed first.
using Queue = std::map<uint64_t, uint64_t>;  // order to connection

// A connection that has not sent enough bytes to tell its protocol.
struct Undecided {
  OwnedFd fd;
  size_t address = 0;  // index
  uint64_t order = 0;  // in idle_
  ClientMemory::Share memory = {};
};

struct Http {
  HttpConnection connection;
  ListenAddress::Serves serves;
  bool is_of_reserve = false;
  ClientMemory::Share memory;
  HttpConnection::Phase phase = HttpConnection::Phase::kClosed;  // the phase that `queue` belongs to
  Queue* queue = nullptr;                                        // null while the backend handles the request
  uint64_t order = 0;                                            // key in `queue`
  Ticks expires = 0;                                             // deadline in phase kClosing
  size_t request_bytes = 0, answer_bytes = 0;                    // as included in the listener's sums
};

class EpollListener final : public Listener {
 public:
  using Handle = std::function<void(const HttpRequest&, ListenAddress::Serves, HttpDone)>;

  EpollListener(Options options, Handle handle, Metrics& metrics, HandOver hand_over, HandOverSecure hand_over_secure)
      : options_(std::move(options)),
        handle_(std::move(handle)),
        refusals_(metrics),
        hand_over_(std::move(hand_over)),
        hand_over_secure_(std::move(hand_over_secure)) {}
  ~EpollListener() override { Stop(); }

  absl::Status Open();
  const std::vector<ListenAddress>& addresses() const override { return options_.addresses; }
  void Start() override;
  void Stop() override;

 private:
  // The value of an epoll event: one of these numbers, the index of a listening socket, or the ID of a connection.
  static constexpr uint64_t kWakeEvent = 0, kTickEvent = 1, kFirstSocketEvent = 2;

  absl::Status OpenTls();
  void OnHandshake(size_t address, TlsHandshakes::Ready ready);
  void Run();
  void OnEvent(uint64_t id, uint32_t events);
  void Accept(size_t index);
  void Watch(int fd, uint64_t id, uint32_t events);

  std::string WhyNoRoom(int fd) const;
  void MakeRoom(OwnedFd& fd);
  void RefuseHttp2(ByteStream stream);
  void Welcome(OwnedFd fd, size_t address);
  void AddUndecided(OwnedFd fd, size_t address);
  void Decide(uint64_t id, uint32_t events);
  void AddHttp(uint64_t id, ByteStream stream, ListenAddress::Serves serves, std::string certificate_name);

  void AdvanceHttp(uint64_t id);
  void Dispatch(uint64_t id, Http& http);
  void Enter(uint64_t id, Http& http, HttpConnection::Phase phase);
  Queue* QueueOf(HttpConnection::Phase phase);
  void TakeMail();
  void Deliver(const ListenerMailbox::Answer& answer);
  void Tick();
  void CountBytes(Http& http);
  void KeepLimits();
  void CloseOldest(const Queue& queue, ClientRefusal reason, std::string_view detail);
  void Close(uint64_t id);

  Options options_;
  const Handle handle_;
  ClientRefusals refusals_;
  const HandOver hand_over_;
  const HandOverSecure hand_over_secure_;
  const int clients_max_ = DescriptorsForClients();
  const std::shared_ptr<ListenerMailbox> mailbox_ = std::make_shared<ListenerMailbox>();
  std::vector<std::shared_ptr<const HttpService>> http_services_;  // by index of the address; constant after Open
  std::unique_ptr<TlsHandshakes> handshakes_;                      // null: no address has TLS

  std::thread thread_;
  std::atomic<bool> stopping_{false};

  // Used only by the thread once it runs.
  OwnedFd epoll_, timer_;
  Accepting accepting_{kFirstSocketEvent, "accepting",
                       clients_max_ + (options_.is_for_operators ? 2 : 1) * DescriptorsInReserve()};
  Ticks now_ = 0;
  uint64_t next_id_ = 0;
  uint64_t last_order_ = 0;
  std::unordered_map<uint64_t, Undecided> undecided_;
  std::unordered_map<uint64_t, Http> http_;
  Queue idle_;  // connections in undecided_, and those in http_ that wait for a request
  Queue receiving_, sending_, closing_;
  size_t request_bytes_ = 0, answer_bytes_ = 0;  // sums over http_
  ResponseMemory::Share answer_memory_{*options_.response_memory, 0};
};

absl::Status EpollListener::Open() {
  for (ListenAddress& address : options_.addresses) {
    if (absl::Status opened = accepting_.Open(address); !opened.ok()) return opened;
  }
  if (options_.tls.has_value()) {
    if (absl::Status opened = OpenTls(); !opened.ok()) return opened;
  }
  next_id_ = accepting_.end();
  epoll_ = OwnedFd(epoll_create1(EPOLL_CLOEXEC));
  timer_ = OwnedFd(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC));
  if (epoll_.get() < 0 || timer_.get() < 0) return absl::InternalError(std::strerror(errno));
  const itimerspec every_second{{1, 0}, {1, 0}};
  PCHECK(timerfd_settime(timer_.get(), 0, &every_second, nullptr) == 0) << "timerfd_settime";
  return absl::OkStatus();
}

absl::Status EpollListener::OpenTls() {
  for (const ListenAddress& address : options_.addresses) {
    const auto handle = [handle = handle_, serves = address.serves](const HttpRequest& request, HttpDone done) {
      handle(request, serves, std::move(done));
    };
    const HttpService service{
        .handle = handle, .body_bytes_max = options_.http_body_bytes_max, .reads_open_body = HasManyRequests};
    http_services_.push_back(address.serves_http() ? std::make_shared<const HttpService>(service) : nullptr);
  }
  absl::StatusOr<std::unique_ptr<ServerTls>> tls = ServerTls::Open(*options_.tls);
  if (!tls.ok()) return tls.status();
  const TlsHandshakes::Events events{
      .on_ready = [this](size_t address, TlsHandshakes::Ready ready) { OnHandshake(address, std::move(ready)); },
      .on_failed = [this](std::string_view why,
                          std::string_view peer) { refusals_.Add(ClientRefusal::kTlsHandshake, why, peer); }};
  const size_t pending_max = options_.client_memory->budget_bytes() / 2 / ClientMemory::ConnectionBytes(true);
  handshakes_ = std::make_unique<TlsHandshakes>(*std::move(tls), options_.handshake_timeout, pending_max, events);
  return absl::OkStatus();
}

// On the thread of the handshakes.
void EpollListener::OnHandshake(size_t index, TlsHandshakes::Ready ready) {
  const ListenAddress& address = options_.addresses[index];
  if (!options_.certificates_name_users) ready.common_name.clear();
  if (ready.is_http2) {
    if (!WhyNoRoom(ready.stream.fd()).empty()) return RefuseHttp2(std::move(ready.stream));
    return hand_over_secure_({.stream = std::move(ready.stream),
                              .serves_rpc = address.serves_rpc(),
                              .http = http_services_[index],
                              .certificate_name = std::move(ready.common_name)});
  }
  if (address.serves_http()) return mailbox_->Post(ListenerMailbox::Secured{index, std::move(ready)});
  refusals_.Add(ClientRefusal::kWrongProtocol, "the address serves only gRPC, and the client did not offer h2",
                PeerText(ready.stream.fd()));
}

void EpollListener::Start() {
  if (handshakes_ != nullptr) handshakes_->Start();
  Watch(mailbox_->wake_fd(), kWakeEvent, EPOLLIN);
  Watch(timer_.get(), kTickEvent, EPOLLIN);
  accepting_.Set(epoll_.get(), true);
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "listener");
}

void EpollListener::Stop() {
  if (thread_.joinable()) {
    stopping_.store(true);
    mailbox_->Wake();
    thread_.join();
  }
  if (handshakes_ != nullptr) handshakes_->Stop();
  undecided_.clear();
  for (auto& [id, http] : http_) http.connection.OnServerStop();
  http_.clear();
  for (Queue* queue : {&idle_, &receiving_, &sending_, &closing_}) queue->clear();
  for (size_t i = 0; i < accepting_.size(); ++i) {
    if (options_.addresses[i].is_unix) unlink(options_.addresses[i].host.c_str());
  }
  accepting_.Close();
}

void EpollListener::Run() {
  CacheAllocationsOfThisThread();
  std::array<epoll_event, kEventsPerTurn> events;
  while (!stopping_.load()) {
    const int count = epoll_wait(epoll_.get(), events.data(), kEventsPerTurn, -1);
    PCHECK(count >= 0 || errno == EINTR) << "epoll_wait";
    for (int i = 0; i < count; ++i) {
      const epoll_event& event = events[static_cast<size_t>(i)];
      OnEvent(event.data.u64, event.events);
    }
    TrimAllocationCache();
  }
}

// The connection of an event may already have been closed by an earlier event of the same turn. IDs are never reused.
void EpollListener::OnEvent(uint64_t id, uint32_t events) {
  if (id == kWakeEvent) return TakeMail();
  if (id == kTickEvent) return Tick();
  if (accepting_.IsEvent(id)) return Accept(accepting_.IndexOf(id));
  if (undecided_.count(id) > 0) return Decide(id, events);
  const auto http = http_.find(id);
  if (http != http_.end() && (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) http->second.connection.OnHangUp();
  AdvanceHttp(id);
}

void EpollListener::Accept(size_t index) {
  bool has_accepted = false;
  accepting_.Accept(epoll_.get(), index, [&](OwnedFd fd) {
    has_accepted = true;
    MakeRoom(fd);
    Welcome(std::move(fd), index);
  });
  if (accepting_.on()) return;
  // Too many files are open. accept may report this even if no client is waiting. Only close idle connections if a client is
  // waiting and could not be accepted.
  if (!has_accepted) {
    if (idle_.empty()) return;
    for (size_t i = 0; i < kClosedForDescriptors && !idle_.empty(); ++i) {
      CloseOldest(idle_, ClientRefusal::kTooManyConnections, "out of file descriptors: closed an idle connection");
    }
  }
  accepting_.Set(epoll_.get(), true);
}

void EpollListener::Watch(int fd, uint64_t id, uint32_t events) {
  epoll_event event{};
  event.events = events;
  event.data.u64 = id;
  PCHECK(epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) == 0) << "epoll_ctl of " << fd;
}

// From any thread. Empty: there is room. The kernel gives out the lowest free descriptor.
std::string EpollListener::WhyNoRoom(int fd) const {
  if (options_.is_for_operators) return "";
  if (fd >= clients_max_)
    return "etcdserver: too many connections: look for a client that leaks some, or raise the limit on open files";
  constexpr auto kKind = ClientMemory::Kind::kConnections;
  return options_.client_memory->Admits(kKind) ? "" : ClientMemory::RefusalText(kKind);
}

// Closes the oldest connections without a complete request, and moves `fd` to the place of one.
void EpollListener::MakeRoom(OwnedFd& fd) {
  for (const Queue* quiet : {&idle_, &receiving_}) {
    for (size_t i = 0; i < kClosedForDescriptors && quiet->size() > kQuietKept && !WhyNoRoom(fd.get()).empty(); ++i) {
      CloseOldest(*quiet, ClientRefusal::kTooManyConnections, "no room for more connections: closed a quiet one");
      if (OwnedFd lower(fcntl(fd.get(), F_DUPFD_CLOEXEC, 0)); lower.get() >= 0 && lower.get() < fd.get())
        fd = std::move(lower);
    }
  }
}

// From any thread.
void EpollListener::RefuseHttp2(ByteStream stream) {
  const std::string why = WhyNoRoom(stream.fd());
  refusals_.Add(ClientRefusal::kTooManyConnections, why, PeerText(stream.fd()));
  std::array<char, kSocketBytes> preface;  // unread bytes would reset the connection
  stream.Read(preface);
  stream.Write(GoAwayFrame(why));
}

void EpollListener::Welcome(OwnedFd fd, size_t address) {
  const int on = 1, seconds = 15;  // like Go's listeners; the kernel sends 9 probes by default
  setsockopt(fd.get(), SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  // These options fail for unix sockets, which do not need them.
  setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  setsockopt(fd.get(), IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof seconds);
  setsockopt(fd.get(), IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof seconds);
  if (options_.addresses[address].security == ListenAddress::Security::kTls) {
    return handshakes_->Add(std::move(fd), address);
  }
  AddUndecided(std::move(fd), address);
}

void EpollListener::AddUndecided(OwnedFd fd, size_t address) {
  const uint64_t id = next_id_++;
  Watch(fd.get(), id, EPOLLIN | EPOLLRDHUP | EPOLLET);
  idle_.emplace(++last_order_, id);
  undecided_.emplace(id, Undecided{std::move(fd),
                                   address,
                                   last_order_,
                                   {*options_.client_memory, ClientMemory::Kind::kConnections, kSocketBytes}});
  KeepLimits();
}

void EpollListener::Decide(uint64_t id, uint32_t events) {
  Undecided& connection = undecided_.at(id);
  std::array<char, kHttp2Preface.size()> first;
  const ssize_t size = recv(connection.fd.get(), first.data(), first.size(), MSG_PEEK);
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (size <= 0) return Close(id);
  const std::string_view seen(first.data(), static_cast<size_t>(size));
  const bool maybe_http2 = kHttp2Preface.substr(0, seen.size()) == seen;
  if (maybe_http2 && seen.size() < kHttp2Preface.size()) {
    if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) Close(id);  // the rest will not come
    return;
  }

  const size_t index = connection.address;
  const ListenAddress& address = options_.addresses[index];
  OwnedFd fd = std::move(connection.fd);
  Close(id);
  epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd.get(), nullptr);
  const bool is_plain = std::isalpha(static_cast<unsigned char>(first[0])) != 0;
  if (!is_plain && address.security == ListenAddress::Security::kBoth) return handshakes_->Add(std::move(fd), index);
  if (maybe_http2 && address.serves_rpc()) {
    if (WhyNoRoom(fd.get()).empty()) return hand_over_(fd.Release());
    return RefuseHttp2(ByteStream(std::move(fd)));
  }
  if (!maybe_http2 && address.serves_http()) return AddHttp(id, ByteStream(std::move(fd)), address.serves, "");
  refusals_.Add(
      ClientRefusal::kWrongProtocol,
      maybe_http2 ? "the address serves only HTTP/1.1, not HTTP/2" : "the address serves only gRPC, not HTTP/1.1",
      PeerText(fd.get()));
}

void EpollListener::AddHttp(uint64_t id, ByteStream stream, ListenAddress::Serves serves,
                            std::string certificate_name) {
  const int fd = stream.fd();
  const HttpLimits limits{.body_bytes_max = options_.http_body_bytes_max, .reads_open_body = HasManyRequests};
  // The kernel would let the buffer grow to megabytes, which a waiting body fills and the cgroup counts.
  setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &kHttpReceiveBufferBytes, sizeof kHttpReceiveBufferBytes);
  const size_t bytes = ClientMemory::ConnectionBytes(stream.ssl() != nullptr);
  http_.emplace(id,
                Http{HttpConnection(std::move(stream), std::move(certificate_name), limits, refusals_,
                                    options_.request_memory, [mailbox = mailbox_, id] { mailbox->PostStreaming(id); }),
                     serves,
                     !WhyNoRoom(fd).empty(),
                     {*options_.client_memory, ClientMemory::Kind::kConnections, bytes}});
  Watch(fd, id, EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET);
  AdvanceHttp(id);
}

void EpollListener::AdvanceHttp(uint64_t id) {
  const auto found = http_.find(id);
  if (found == http_.end()) return;
  Http& http = found->second;
  const HttpConnection::Phase phase = http.connection.Advance();
  if (phase == HttpConnection::Phase::kClosed) return Close(id);
  CountBytes(http);
  const bool changed = phase != http.phase;
  if (changed) Enter(id, http, phase);
  const bool is_request = changed && phase == HttpConnection::Phase::kAnswering;
  if (is_request && request_bytes_ > options_.http_bytes_max && !http.connection.request().body.empty()) {
    refusals_.Add(ClientRefusal::kTooMuchMemory, "pending requests use too much memory: closed the newest one",
                  PeerText(http.connection.fd()));
    return Close(id);
  }
  if (is_request) {
    http.connection.Attach(std::make_shared<HttpChannel>(options_.response_memory,
                                                         [mailbox = mailbox_, id] { mailbox->PostStreaming(id); }));
    Dispatch(id, http);
    http.connection.ForgetBody();
  }
  KeepLimits();
}

void EpollListener::Dispatch(uint64_t id, Http& http) {
  HttpDone done = [mailbox = mailbox_, id](HttpResponse response) {
    mailbox->Post(ListenerMailbox::Answer{id, std::move(response)});
  };
  const bool needs_room = http.is_of_reserve && http.connection.request().path.starts_with("/v3");
  const std::string why = needs_room ? WhyNoRoom(http.connection.fd()) : "";
  if (why.empty()) return handle_(http.connection.request(), http.serves, std::move(done));
  refusals_.Add(ClientRefusal::kTooManyConnections, why, PeerText(http.connection.fd()));
  done(HttpResponse::Refusal({503, why}));
}

// Moves a connection to the queue of its new phase. Progress within a phase does not change its position.
void EpollListener::Enter(uint64_t id, Http& http, HttpConnection::Phase phase) {
  if (http.queue != nullptr) http.queue->erase(http.order);
  http.phase = phase;
  http.queue = QueueOf(phase);
  http.order = ++last_order_;
  http.expires = now_ + options_.closing_timeout.count();
  if (http.queue != nullptr) http.queue->emplace(http.order, id);
}

Queue* EpollListener::QueueOf(HttpConnection::Phase phase) {
  switch (phase) {
    case HttpConnection::Phase::kIdle:
      return &idle_;
    case HttpConnection::Phase::kReceiving:
      return &receiving_;
    case HttpConnection::Phase::kSending:
      return &sending_;
    case HttpConnection::Phase::kClosing:
      return &closing_;
    case HttpConnection::Phase::kAnswering:
    case HttpConnection::Phase::kStreaming:
    case HttpConnection::Phase::kClosed:
      return nullptr;
  }
  return nullptr;
}

void EpollListener::CountBytes(Http& http) {
  request_bytes_ +=
      http.connection.request_bytes() - std::exchange(http.request_bytes, http.connection.request_bytes());
  answer_bytes_ += http.connection.answer_bytes() - std::exchange(http.answer_bytes, http.connection.answer_bytes());
  answer_memory_.Set(answer_bytes_);
}

void EpollListener::KeepLimits() {
  while (request_bytes_ > options_.http_bytes_max && !receiving_.empty()) {
    CloseOldest(receiving_, ClientRefusal::kTooMuchMemory,
                "incomplete requests use too much memory: closed the oldest one");
  }
  // Keeps one response, because a single one may exceed the limit.
  while (answer_bytes_ > options_.http_bytes_max && sending_.size() > 1) {
    CloseOldest(sending_, ClientRefusal::kTooMuchMemory, "unread responses use too much memory: closed the oldest one");
  }
  while (idle_.size() > options_.idle_connections_max) {
    CloseOldest(idle_, ClientRefusal::kTooManyConnections, "too many idle connections: closed the oldest one");
  }
}

// REQUIRES: `queue` is not empty.
void EpollListener::CloseOldest(const Queue& queue, ClientRefusal reason, std::string_view detail) {
  const uint64_t id = queue.begin()->second;
  const auto http = http_.find(id);
  refusals_.Add(reason, detail,
                PeerText(http != http_.end() ? http->second.connection.fd() : undecided_.at(id).fd.get()));
  Close(id);
}

void EpollListener::Close(uint64_t id) {
  if (const auto undecided = undecided_.find(id); undecided != undecided_.end()) {
    idle_.erase(undecided->second.order);
    undecided_.erase(undecided);
    return;
  }
  const auto found = http_.find(id);
  Http& http = found->second;
  if (http.queue != nullptr) http.queue->erase(http.order);
  request_bytes_ -= http.request_bytes;
  answer_bytes_ -= http.answer_bytes;
  answer_memory_.Set(answer_bytes_);
  http_.erase(found);
}

void EpollListener::TakeMail() {
  ListenerMailbox::Mail mail = mailbox_->Take();
  for (const ListenerMailbox::Answer& answer : mail.answers) Deliver(answer);
  for (const uint64_t id : mail.streaming) AdvanceHttp(id);
  for (auto& [address, ready] : mail.secured) {
    AddHttp(next_id_++, std::move(ready.stream), options_.addresses[address].serves, std::move(ready.common_name));
  }
}

void EpollListener::Deliver(const ListenerMailbox::Answer& answer) {
  const auto found = http_.find(answer.connection);
  if (found == http_.end()) return;
  Http& http = found->second;
  http.connection.Answer(answer.response);
  // Enter the sending phase first. Otherwise, if the next request is already waiting, the phase would seem unchanged.
  Enter(answer.connection, http, HttpConnection::Phase::kSending);
  AdvanceHttp(answer.connection);
}

void EpollListener::Tick() {
  uint64_t expirations = 0;
  if (read(timer_.get(), &expirations, sizeof expirations) == sizeof expirations)
    now_ += static_cast<Ticks>(expirations);
  while (!closing_.empty() && http_.at(closing_.begin()->second).expires < now_) Close(closing_.begin()->second);
  Queue stalled;
  for (const auto& [order, id] : sending_) {
    if (http_.at(id).connection.ReviewReader() && options_.response_memory->is_scarce()) stalled.emplace(order, id);
  }
  for (; !stalled.empty(); stalled.erase(stalled.begin()))
    CloseOldest(stalled, ClientRefusal::kTooMuchMemory, kStalledReaderClosed);
  for (const auto& [order, id] : receiving_) {
    if (http_.at(id).connection.ReviewUpload()) stalled.emplace(order, id);
  }
  for (; !stalled.empty(); stalled.erase(stalled.begin()))
    CloseOldest(stalled, ClientRefusal::kTooMuchMemory, kStalledUploadCancelled);
  accepting_.Set(epoll_.get(), true);
}

}  // namespace

absl::StatusOr<std::unique_ptr<Listener>> Listener::Open(Options options, HttpEndpoints& endpoints, Metrics& metrics,
                                                         HandOver hand_over, HandOverSecure hand_over_secure) {
  const auto handle = [&endpoints](const HttpRequest& request, ListenAddress::Serves serves, HttpDone done) {
    const bool is_metrics = serves == ListenAddress::Serves::kMetrics;
    endpoints.Handle(request, is_metrics ? HttpEndpoints::Scope::kMetrics : HttpEndpoints::Scope::kClient,
                     std::move(done));
  };
  auto listener = std::make_unique<EpollListener>(std::move(options), handle, metrics, std::move(hand_over),
                                                  std::move(hand_over_secure));
  if (absl::Status opened = listener->Open(); !opened.ok()) return opened;
  return listener;
}

absl::StatusOr<std::unique_ptr<Listener>> Listener::OpenHttp(Options options, HttpHandler handle, Metrics& metrics) {
  for (ListenAddress& address : options.addresses) address.serves = ListenAddress::Serves::kHttpOnly;
  const auto handle_any = [handle = std::move(handle)](const HttpRequest& request, ListenAddress::Serves,
                                                       HttpDone done) { handle(request, std::move(done)); };
  auto listener = std::make_unique<EpollListener>(std::move(options), handle_any, metrics, nullptr, nullptr);
  if (absl::Status opened = listener->Open(); !opened.ok()) return opened;
  return listener;
}

}  // namespace regent::server
