#include "server/transport/peer/outgoing.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "server/base/net/ip_address.h"
#include "server/base/net/public_key.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/system_error.h"

namespace regent::server {
namespace {

using Progress = ByteStream::Progress;

// Maximum size of the queue before the connection is open: enough for a few votes and heartbeats.
constexpr size_t kEarlyBytesMax = 1 << 20;
// Maximum size of a write while the lock is held.
constexpr size_t kFlushBytesMax = 1 << 20;
constexpr Duration kLookUpTimeout = std::chrono::seconds(5);
constexpr Duration kStable = std::chrono::seconds(1);  // a connection that lasted this long resets the back-off
constexpr size_t kSaidMax = 20;
constexpr int kPersistentFailures = 16;  // a refusal will probably persist: wait for the longest delay
// between samples of the round-trip time, while messages are sent
constexpr Duration kObserveInterval = std::chrono::seconds(5);

void Tune(int fd, std::chrono::milliseconds unconfirmed_max) {
  const int on = 1;
  const auto milliseconds = static_cast<unsigned>(unconfirmed_max.count());
  // These calls fail on a unix socket, where they are not needed.
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &milliseconds, sizeof milliseconds);
  setsockopt(fd, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, &on, sizeof on);
  KeepAlive(fd);
}

bool NeedsLookUp(const SocketAddress& address) {
  return !address.is_unix && address.host != "localhost" && !IsIpAddress(address.host);
}

// All zero for a unix socket.
tcp_info ReadTcpInfo(int fd) {
  tcp_info about{};
  socklen_t size_bytes = sizeof about;
  return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &about, &size_bytes) == 0 ? about : tcp_info{};
}

}  // namespace

Outgoing::Outgoing(raft::NodeId peer, Lane lane, std::vector<PeerUrl> urls, Environment environment,
                   PeerMetrics metrics)
    : peer_(peer),
      lane_(lane),
      environment_(std::move(environment)),
      options_(environment_.options),
      metrics_(metrics),
      urls_(std::move(urls)) {}

Outgoing::~Outgoing() { SetActive(false); }

// ---- sending (any thread) ------------------------------------------------------------------------------------------

bool Outgoing::Send(std::string frames) {
  const MutexLock lock(mutex_);
  const size_t limit = may_write_ ? options_.queue_bytes_max : kEarlyBytesMax;
  if (queued_bytes_ + frames.size() > limit && !queue_.empty()) {
    metrics_.sent_failures.Increment();
    return false;
  }
  queued_bytes_ += frames.size();
  queue_.push_back(std::move(frames));
  if (may_write_ && lane_ == Lane::kRaft) ObserveRoundTrip();
  // If the write fails, shutting the socket down reports the failure to the transport's thread.
  if (may_write_ && queue_.size() == 1 && !Flush()) {
    shutdown(stream_->fd(), SHUT_RDWR);
    Forget();
  }
  return true;
}

bool Outgoing::IsStalled() const {
  const MutexLock lock(mutex_);
  return may_write_ && ReadTcpInfo(stream_->fd()).tcpi_retransmits > 0;
}

// Samples the kernel's estimate of the round-trip time.
void Outgoing::ObserveRoundTrip() {
  const MonotonicTime now = SteadyNow();
  if (now - observed_at_ < kObserveInterval) return;
  observed_at_ = now;
  const std::chrono::microseconds round_trip(ReadTcpInfo(stream_->fd()).tcpi_rtt);
  if (round_trip.count() > 0) metrics_.round_trip.Observe(std::chrono::duration<double>(round_trip).count());
}

bool Outgoing::Flush() {
  size_t written = 0;
  while (!queue_.empty()) {
    if (written >= kFlushBytesMax) {
      environment_.go_on_later();
      return true;
    }
    const std::string& first = queue_.front();
    const ByteStream::Moved moved =
        stream_->Write(std::string_view(first).substr(first_sent_bytes_, kFlushBytesMax - written));
    if (moved.progress == Progress::kWait) return true;
    if (moved.progress != Progress::kDone) return false;
    metrics_.sent_bytes.Increment(moved.bytes);
    first_sent_bytes_ += moved.bytes;
    written += moved.bytes;
    if (first_sent_bytes_ < first.size()) continue;
    queued_bytes_ -= first.size();
    first_sent_bytes_ = 0;
    queue_.pop_front();
  }
  return true;
}

void Outgoing::Forget() {
  metrics_.sent_failures.Increment(queue_.size());
  may_write_ = false;
  queue_.clear();
  queued_bytes_ = first_sent_bytes_ = 0;
}

// ---- connecting (transport's thread) -------------------------------------------------------------------------------

void Outgoing::SetUrls(std::vector<PeerUrl> urls) {
  if (urls == urls_) return;
  const std::vector<PeerUrl> before = std::exchange(urls_, std::move(urls));
  const auto added =
      std::ranges::find_if(urls_, [&](const PeerUrl& url) { return std::ranges::count(before, url) == 0; });
  // The address that is being dialled has failed before, and is silent now.
  if (phase_ == Phase::kConnecting && failures_ > 0 && added != urls_.end()) return StartOverAt(*added);
  if (phase_ != Phase::kWaiting) Select(dialled_);  // so that another URL is next if this one fails
  // An open connection still leads to the peer, so it stays open. A pending attempt starts at once with the new URLs.
  if (phase_ == Phase::kWaiting) due_ = MonotonicTime();
}

void Outgoing::Follow(const Outgoing& open) {
  const bool has_same_ends = dialled_ == open.dialled_ && (phase_ != Phase::kOpen || local_host_ == open.local_host_);
  if (phase_ == Phase::kWaiting || !has_same_ends) StartOverAt(open.dialled_);
}

void Outgoing::StartOverAt(const PeerUrl& next) {
  if (phase_ != Phase::kWaiting) Close();
  Select(next);
  due_ = MonotonicTime();
}

void Outgoing::Select(const PeerUrl& next) {
  if (std::ranges::count(urls_, next) == 0) return;
  while (url() != next) ++attempt_;
}

void Outgoing::Tick(MonotonicTime now) {
  if (phase_ == Phase::kOpen || now < due_) return;
  if (phase_ == Phase::kHandshaking || phase_ == Phase::kGreeting)
    handshake_growth_ = std::min(2 * handshake_growth_, kHandshakeGrowthMax);
  if (phase_ != Phase::kWaiting) return Fail("timed out", now);
  if (urls_.empty()) return;
  dialled_ = url();
  if (!NeedsLookUp(url().address)) return Dial(url().address, now);
  phase_ = Phase::kLookingUp;
  due_ = now + kLookUpTimeout;
  // At most one lookup runs at a time, however long it takes.
  if (!looking_up_.empty()) return;
  looking_up_ = url().address.host;
  environment_.look_up(looking_up_);
}

void Outgoing::OnAddresses(const std::string& host, const absl::StatusOr<std::vector<std::string>>& addresses,
                           MonotonicTime now) {
  looking_up_.clear();
  if (phase_ != Phase::kLookingUp) return;
  if (urls_.empty() || host != url().address.host) return Fail("the peer URL changed during the host name lookup", now);
  if (!addresses.ok()) return Fail(std::string(addresses.status().message()), now);
  SocketAddress address = url().address;
  address.host = (*addresses)[attempt_ / urls_.size() % addresses->size()];
  Dial(address, now);
}

bool Outgoing::TakeTurn(const SocketAddress& address, MonotonicTime now) {
  if (options_.keys == nullptr || !url().secure) return true;
  const auto is_peers = [this](const std::string& key) { return IsPeers(key); };
  if (!environment_.addresses.Begin(ToText(address), peer_, is_peers, now)) return false;
  turn_at_ = ToText(address);
  return true;
}

void Outgoing::EndTurn() {
  if (!turn_at_.empty()) environment_.addresses.End(std::exchange(turn_at_, ""), peer_);
}

void Outgoing::Dial(const SocketAddress& address, MonotonicTime now) {
  if (!TakeTurn(address, now)) {
    phase_ = Phase::kWaiting;
    due_ = now + (NeedsLookUp(url().address) ? options_.retry_max : options_.retry_min);
    ++attempt_;
    const MutexLock lock(mutex_);
    return Forget();
  }
  absl::StatusOr<OwnedFd> fd = BeginConnect(address);
  if (!fd.ok()) return Fail(std::string(fd.status().message()), now);
  if (url().secure && !options_.tls.has_value())
    return Fail("the URL requires TLS, but this member has no certificate", now);
  Tune(fd->get(), options_.unconfirmed_max);
  connecting_ = Connecting{*std::move(fd), url().secure, url().address.host};
  phase_ = Phase::kConnecting;
  due_ = now + options_.connect_timeout;
  environment_.watch(connecting_->fd.get());
}

void Outgoing::SetStream(OwnedFd fd, SslHandle ssl) {
  reader_ = FrameReader(kHelloBytesMax);
  const MutexLock lock(mutex_);
  stream_ = std::make_unique<ByteStream>(std::move(fd), std::move(ssl));
}

void Outgoing::OnReady(MonotonicTime now) {
  if (phase_ == Phase::kConnecting) OnConnected(now);
  if (phase_ == Phase::kHandshaking) Handshake(now);
  if (phase_ == Phase::kGreeting) AwaitWelcome(now);
  if (phase_ == Phase::kOpen) WatchOpen(now);
}

void Outgoing::OnConnected(MonotonicTime now) {
  const int fd = connecting_->fd.get();
  if (const int error = ConnectError(fd); error != 0) return Fail("connect: " + SystemError(error), now);
  sockaddr_storage peer{};
  socklen_t size_bytes = sizeof peer;
  // This is a stale event of an earlier socket with the same file descriptor: the connection is not established yet.
  if (getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size_bytes) != 0) return;
  // Only now, because it takes milliseconds, and a dead member is dialled several times a second.
  absl::StatusOr<SslHandle> ssl = connecting_->secure ? NewClientTls(*options_.tls, connecting_->host) : SslHandle();
  if (!ssl.ok()) return Fail(std::string(ssl.status().message()), now);
  local_host_ = LocalHost(fd);
  SetStream(std::move(connecting_->fd), *std::move(ssl));
  connecting_.reset();
  phase_ = Phase::kHandshaking;
  due_ = now + handshake_growth_ * options_.connect_timeout;
}

void Outgoing::Handshake(MonotonicTime now) {
  Progress progress = Progress::kWait;
  std::string error, key;
  {
    const MutexLock lock(mutex_);
    progress = stream_->Handshake();
    error = stream_->error();
    if (progress == Progress::kDone && options_.keys != nullptr) key = PublicKeyDigest(*stream_);
  }
  if (progress == Progress::kWait) return;
  if (progress != Progress::kDone) return Fail("TLS: " + error, now);
  const bool is_peers = IsPeers(key);
  if (!turn_at_.empty()) environment_.addresses.OnKey(turn_at_, key, is_peers, now);
  EndTurn();
  if (is_peers) return Greet(now);
  Fail("the process at this address does not have the member's key; nothing was sent", now);
}

bool Outgoing::IsPeers(const std::string& key) const {
  if (options_.keys == nullptr || !url().secure) return true;
  const KeyMatch match = options_.keys->Compare(peer_, key);
  return match == KeyMatch::kSameKey || match == KeyMatch::kNotListed;
}

void Outgoing::Greet(MonotonicTime now) {
  const std::string hello =
      EncodeHello({.lane = lane_,
                   .cluster_id = options_.cluster_id,
                   .from = options_.self,
                   .to = peer_,
                   .urls = options_.advertise ? options_.advertise(local_host_) : std::vector<PeerUrl>(),
                   .incarnation = options_.incarnation,
                   .command_format = options_.command_format,
                   .last_index = options_.last_index,
                   .process = options_.process,
                   .origin = options_.origin});
  bool sent = false;
  std::string error;
  {
    const MutexLock lock(mutex_);
    // Nothing has been written yet, so the socket's buffer has space for the whole hello.
    sent = stream_->Write(hello).bytes == hello.size();
    error = stream_->error();
  }
  if (!sent)
    return Fail("the hello could not be sent: " + (error.empty() ? "the peer closed the connection" : error), now);
  phase_ = Phase::kGreeting;
}

ByteStream::Moved Outgoing::ReadSome() {
  const std::span<char> room = reader_.Room();
  const MutexLock lock(mutex_);
  ByteStream::Moved moved = stream_->Read(room);
  if (moved.progress == Progress::kFailed) read_error_ = stream_->error();
  return moved;
}

void Outgoing::AwaitWelcome(MonotonicTime now) {
  while (phase_ == Phase::kGreeting) {
    const ByteStream::Moved moved = ReadSome();
    if (moved.progress == Progress::kWait) return;
    if (moved.progress == Progress::kClosed)
      return Fail("the peer closed the connection before it answered the hello", now);
    if (moved.progress == Progress::kFailed) return Fail(read_error_, now);
    reader_.Filled(moved.bytes);
    const absl::StatusOr<std::optional<Frame>> frame = reader_.Next();
    if (!frame.ok()) return Fail(std::string(frame.status().message()), now);
    if (frame->has_value()) OnAnswer(**frame, now);
  }
}

void Outgoing::OnAnswer(const Frame& frame, MonotonicTime now) {
  if (frame.kind == FrameKind::kRefusal) {
    const Refusal refusal = DecodeRefusal(frame.payload);
    failures_ = std::max(failures_, kPersistentFailures);
    environment_.refused(refusal);
    return Fail("refused: " + refusal.text, now);
  }
  const absl::StatusOr<Welcome> welcome = frame.kind == FrameKind::kWelcome
                                              ? DecodeWelcome(frame.payload)
                                              : absl::InvalidArgumentError("unexpected answer to the hello");
  if (!welcome.ok()) return Fail(std::string(welcome.status().message()), now);
  if (const absl::Status readable = CheckFormat(welcome->command_format); !readable.ok()) {
    failures_ = std::max(failures_, kPersistentFailures);
    return Fail(std::string(readable.message()), now);
  }
  phase_ = Phase::kOpen;
  opened_at_ = now;
  said_.clear();
  SetActive(true);
  // Bitnami's start script waits for these words of etcd.
  LOG(INFO) << "established TCP streaming connection with remote peer"
            << Field("remote-peer-id", Hexadecimal(peer_.value)) << Field("version", welcome->version);
  environment_.opened(*this);
  const MutexLock lock(mutex_);
  may_write_ = true;
  command_format_ = welcome->command_format;
  open_since_.store(now, std::memory_order_relaxed);
  if (!Flush()) Forget();
}

void Outgoing::WatchOpen(MonotonicTime now) {
  while (true) {
    const ByteStream::Moved moved = ReadSome();
    if (moved.progress == Progress::kClosed) return Fail("the peer closed the connection", now);
    if (moved.progress == Progress::kFailed) return Fail(read_error_, now);
    if (moved.progress == Progress::kDone) return Fail("the peer sent unexpected data", now);
    break;
  }
  const MutexLock lock(mutex_);
  if (may_write_ && !Flush()) {
    shutdown(stream_->fd(), SHUT_RDWR);
    Forget();
  }
}

// The metric covers only the Raft lane.
void Outgoing::SetActive(bool active) {
  if (lane_ == Lane::kRaft) metrics_.active.Set(active ? 1 : 0);
}

void Outgoing::Close() {
  {
    const MutexLock lock(mutex_);
    open_since_.store(MonotonicTime(), std::memory_order_relaxed);
    Forget();
    command_format_.reset();
    stream_.reset();
  }
  connecting_.reset();
  EndTurn();
  phase_ = Phase::kWaiting;
}

void Outgoing::Fail(const std::string& why, MonotonicTime now) {
  const bool was_open = phase_ == Phase::kOpen;
  Close();
  if (was_open) {
    metrics_.disconnected.Increment();
    SetActive(false);
    LOG(WARNING) << "lost the connection with a peer" << Field("remote-peer-id", Hexadecimal(peer_.value))
                 << Field("error", why);
  } else if (said_.size() < kSaidMax && said_.insert(why).second) {  // log each reason once, not at every attempt
    LOG(WARNING) << "cannot connect to a peer" << Field("remote-peer-id", Hexadecimal(peer_.value))
                 << Field("address", ToText(dialled_.address)) << Field("error", why);
  }
  if (was_open && now - opened_at_ >= kStable) failures_ = 0;
  ++attempt_;
  const Duration longest = std::min(options_.retry_max, options_.retry_min * (1 << std::min(failures_++, 10)));
  // Random delay between half of the longest and all of it, so that two members that lost each other at the same moment
  // do not reconnect at the same moment.
  const auto half = static_cast<uint64_t>(longest.count() / 2);
  due_ = now + Duration(static_cast<int64_t>(half + environment_.random_below(half + 1)));
}

}  // namespace regent::server
