#include "server/transport/peer/tcp_transport.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <map>
#include <random>
#include <set>
#include <thread>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/base/net/accepting.h"
#include "server/base/net/ip_address.h"
#include "server/base/net/look_up.h"
#include "server/base/runtime/allocation_cache.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/system_error.h"
#include "server/transport/peer/incoming_connections.h"
#include "server/transport/peer/message_codec.h"
#include "server/transport/peer/note_codec.h"
#include "server/transport/peer/outgoing.h"
#include "server/transport/peer/transport_tasks.h"

namespace regent::server {
namespace {

constexpr Duration kTick = std::chrono::milliseconds(25);

// An epoll event carries kWakeEvent, a listening socket's index above kFirstSocketEvent, or a connection's ID.
constexpr uint64_t kWakeEvent = 0;
constexpr uint64_t kFirstSocketEvent = 1;

// A connection's peer and lane.
using Place = std::pair<raft::NodeId, Lane>;

class EpollTransport final : public TcpTransport {
 public:
  EpollTransport(TransportOptions options, Metrics& metrics)
      : options_(std::move(options)), metrics_(metrics), random_(options_.seed), incoming_(ForIncoming()) {}
  ~EpollTransport() override { CHECK(!thread_.joinable()) << "destroyed before Stop"; }

  absl::Status Open();
  const std::vector<PeerUrl>& listen() const override { return options_.listen; }
  void Start(TransportEvents events) override;
  void Stop() override;
  void SetPeers(PeerUrls peers) override;
  std::vector<PeerUrl> UrlsOf(raft::NodeId peer) const override;
  void Send(std::vector<raft::Message> messages) override;
  bool Tell(raft::NodeId to, PeerNote note) override;
  std::optional<MonotonicTime> ConnectedSince(raft::NodeId peer) const override;
  bool IsStalled(raft::NodeId peer) const override;
  std::optional<uint8_t> CommandFormatOf(raft::NodeId peer) const override;

 private:
  std::shared_ptr<Outgoing> Find(Place to) const;

  void Run();
  bool NeedsTick() const;
  void Watch(int fd, uint64_t id, uint32_t events);
  void OnEvent(const epoll_event& event, MonotonicTime now);
  void TakePosts(MonotonicTime now);
  void AdoptPeers();
  void ConnectTo(const PeerUrls& all);
  std::shared_ptr<Outgoing> NewOutgoing(Place place, std::vector<PeerUrl> urls, uint64_t id);
  void LookUpLater(uint64_t id, const std::string& host);
  void Tick(MonotonicTime now);
  IncomingConnections::Environment ForIncoming();
  PeerMetrics MetricsOf(raft::NodeId peer);

  TransportOptions options_;
  Metrics& metrics_;
  TransportEvents events_;
  const std::shared_ptr<TransportTasks> tasks_ = std::make_shared<TransportTasks>();
  std::thread thread_;
  std::atomic<bool> stopping_{false};

  mutable Mutex mutex_;
  // Modified only by the transport's thread.
  std::map<Place, std::shared_ptr<Outgoing>> outgoing_ ABSL_GUARDED_BY(mutex_);
  std::optional<PeerUrls> wanted_ ABSL_GUARDED_BY(mutex_);  // set by SetPeers, not adopted yet
  PeerUrls urls_ ABSL_GUARDED_BY(mutex_);                   // of outgoing_

  // Owned by the transport's thread once it runs:
  std::minstd_rand random_;
  OwnedFd epoll_;
  Accepting accepting_{kFirstSocketEvent, "accepting from peers"};
  uint64_t last_id_ = 0;
  SharedAddresses addresses_{options_.retry_max};
  std::map<uint64_t, std::shared_ptr<Outgoing>> outgoing_by_id_;
  PeerUrls members_;  // from SetPeers
  IncomingConnections incoming_;
};

// ---- setup and shutdown --------------------------------------------------------------------------------------------

absl::Status EpollTransport::Open() {
  if (options_.tls.has_value()) REGENT_RETURN_IF_ERROR(CheckTls(*options_.tls));
  epoll_ = OwnedFd(epoll_create1(EPOLL_CLOEXEC));
  tasks_->wake = OwnedFd(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
  PCHECK(epoll_.get() >= 0 && tasks_->wake.get() >= 0);
  for (PeerUrl& url : options_.listen) {
    if (url.secure && !options_.tls.has_value()) {
      return absl::InvalidArgumentError("the peer URL with the address " + ToText(url.address) +
                                        " requires TLS, but there is no certificate and no key");
    }
    REGENT_RETURN_IF_ERROR(accepting_.Open(url.address));
  }
  last_id_ = accepting_.end();
  return absl::OkStatus();
}

void EpollTransport::Start(TransportEvents events) {
  events_ = std::move(events);
  Watch(tasks_->wake.get(), kWakeEvent, EPOLLIN);
  accepting_.Set(epoll_.get(), true);
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "peer");
}

void EpollTransport::Stop() {
  stopping_.store(true);
  if (tasks_->wake.get() >= 0) tasks_->Wake();
  if (thread_.joinable()) thread_.join();
  const MutexLock lock(mutex_);
  outgoing_.clear();
  outgoing_by_id_.clear();
  incoming_.Clear();
  accepting_.Close();
}

// ---- any thread ----------------------------------------------------------------------------------------------------

void EpollTransport::SetPeers(PeerUrls peers) {
  peers.erase(options_.self);
  {
    const MutexLock lock(mutex_);
    wanted_ = std::move(peers);
  }
  tasks_->Wake();
}

std::vector<PeerUrl> EpollTransport::UrlsOf(raft::NodeId peer) const {
  const MutexLock lock(mutex_);
  const auto found = urls_.find(peer);
  return found == urls_.end() ? std::vector<PeerUrl>() : found->second;
}

std::optional<MonotonicTime> EpollTransport::ConnectedSince(raft::NodeId peer) const {
  const std::shared_ptr<Outgoing> outgoing = Find({peer, Lane::kRaft});
  return outgoing == nullptr ? std::nullopt : outgoing->open_since();
}

bool EpollTransport::IsStalled(raft::NodeId peer) const {
  const std::shared_ptr<Outgoing> outgoing = Find({peer, Lane::kRaft});
  return outgoing != nullptr && outgoing->IsStalled();
}

std::optional<uint8_t> EpollTransport::CommandFormatOf(raft::NodeId peer) const {
  const std::shared_ptr<Outgoing> outgoing = Find({peer, Lane::kRaft});
  return outgoing == nullptr ? std::nullopt : outgoing->command_format();
}

// Combines all messages to the same peer into one write.
void EpollTransport::Send(std::vector<raft::Message> messages) {
  std::map<raft::NodeId, std::string> frames;
  for (const raft::Message& message : messages) {
    std::string frame = BeginFrame(FrameKind::kRaftMessage);
    AppendMessage(frame, message);
    EndFrame(frame);
    std::string& all = frames[message.to];
    if (all.empty()) {
      all = std::move(frame);
    } else {
      all += frame;
    }
  }
  for (auto& [to, bytes] : frames) {
    if (const std::shared_ptr<Outgoing> outgoing = Find({to, Lane::kRaft})) outgoing->Send(std::move(bytes));
  }
}

bool EpollTransport::Tell(raft::NodeId to, PeerNote note) {
  const Lane lane = std::holds_alternative<SnapshotPiece>(note) ? Lane::kBulk : Lane::kRaft;
  const std::shared_ptr<Outgoing> outgoing = Find({to, lane});
  if (outgoing == nullptr) return false;
  std::string frame = BeginFrame(FrameKind::kNote);
  AppendNote(frame, note, outgoing->command_format().value_or(0));
  EndFrame(frame);
  return outgoing->Send(std::move(frame));
}

std::shared_ptr<Outgoing> EpollTransport::Find(Place to) const {
  const MutexLock lock(mutex_);
  const auto found = outgoing_.find(to);
  return found == outgoing_.end() ? nullptr : found->second;
}

// ---- the transport's thread ----------------------------------------------------------------------------------------

void EpollTransport::Run() {
  CacheAllocationsOfThisThread();
  std::array<epoll_event, 64> ready;
  MonotonicTime next_tick = SteadyNow();
  while (!stopping_.load()) {
    const auto until_tick = std::chrono::ceil<std::chrono::milliseconds>(next_tick - SteadyNow()).count();
    const int patience = NeedsTick() ? static_cast<int>(std::clamp<int64_t>(until_tick, 0, 1000)) : -1;
    const int timeout = incoming_.has_rest() ? 0 : patience;
    const int count = epoll_wait(epoll_.get(), ready.data(), ready.size(), timeout);
    const MonotonicTime now = SteadyNow();
    for (int i = 0; i < count; ++i) OnEvent(ready[static_cast<size_t>(i)], now);
    incoming_.ReadRest();
    TrimAllocationCache();
    if (now < next_tick) continue;
    next_tick = now + kTick;
    Tick(now);
  }
}

// Without a tick, a member with all connections open wakes up only for messages.
bool EpollTransport::NeedsTick() const {
  return incoming_.needs_tick() || !accepting_.on() ||
         std::any_of(outgoing_by_id_.begin(), outgoing_by_id_.end(),
                     [](const auto& entry) { return !entry.second->open(); });
}

void EpollTransport::Watch(int fd, uint64_t id, uint32_t events) {
  epoll_event event{.events = events, .data = {.u64 = id}};
  PCHECK(epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) == 0) << "epoll_ctl of " << fd;
}

void EpollTransport::OnEvent(const epoll_event& event, MonotonicTime now) {
  const uint64_t id = event.data.u64;
  if (id == kWakeEvent) return TakePosts(now);
  if (accepting_.IsEvent(id)) {
    const size_t index = accepting_.IndexOf(id);
    return accepting_.Accept(epoll_.get(), index,
                             [&](OwnedFd fd) { incoming_.Add(std::move(fd), options_.listen[index].secure, now); });
  }
  if (const auto outgoing = outgoing_by_id_.find(id); outgoing != outgoing_by_id_.end()) {
    return outgoing->second->OnReady(now);
  }
  incoming_.Read(id, (event.events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0);
}

void EpollTransport::TakePosts(MonotonicTime now) {
  uint64_t count = 0;
  (void)!read(tasks_->wake.get(), &count, sizeof count);
  AdoptPeers();
  std::vector<TransportTasks::Answer> answers;
  std::vector<TransportTasks::AnswerToNewcomer> to_newcomers;
  std::vector<uint64_t> go_on;
  {
    const MutexLock lock(tasks_->mutex);
    answers.swap(tasks_->answers);
    to_newcomers.swap(tasks_->to_newcomers);
    go_on.swap(tasks_->go_on);
  }
  for (const TransportTasks::Answer& answer : answers) {
    if (answer.addresses.ok()) incoming_.OnAddresses(answer.host, *answer.addresses);
    const auto outgoing = outgoing_by_id_.find(answer.id);
    if (outgoing != outgoing_by_id_.end()) outgoing->second->OnAddresses(answer.host, answer.addresses, now);
  }
  for (const TransportTasks::AnswerToNewcomer& answer : to_newcomers) incoming_.Answer(answer.id, answer.frame);
  for (const uint64_t id : go_on) {
    if (const auto outgoing = outgoing_by_id_.find(id); outgoing != outgoing_by_id_.end())
      outgoing->second->OnReady(now);
  }
}

void EpollTransport::Tick(MonotonicTime now) {
  for (const auto& [id, outgoing] : outgoing_by_id_) outgoing->Tick(now);
  incoming_.Tick(now);
  accepting_.Set(epoll_.get(), true);
}

// ---- outgoing connections ------------------------------------------------------------------------------------------

void EpollTransport::AdoptPeers() {
  {
    const MutexLock lock(mutex_);
    if (!wanted_.has_value()) return;
    members_ = *std::exchange(wanted_, std::nullopt);
  }
  incoming_.SetMembers(members_);
  ConnectTo(incoming_.callers().All());
}

void EpollTransport::ConnectTo(const PeerUrls& all) {
  std::map<Place, std::shared_ptr<Outgoing>> kept;
  {
    const MutexLock lock(mutex_);
    kept = outgoing_;
  }
  std::erase_if(kept,
                [&](const auto& entry) { return !all.contains(entry.first.first) || !entry.second->StillReadable(); });
  for (const auto& [peer, urls] : all) {
    for (const Lane lane : {Lane::kRaft, Lane::kBulk}) {
      std::shared_ptr<Outgoing>& outgoing = kept[{peer, lane}];
      if (outgoing != nullptr) {
        outgoing->SetUrls(urls);
      } else {
        outgoing = NewOutgoing({peer, lane}, urls, ++last_id_);
        outgoing_by_id_.emplace(last_id_, outgoing);
      }
    }
  }
  std::erase_if(outgoing_by_id_, [&](const auto& entry) {
    const bool is_kept = std::ranges::any_of(kept, [&](const auto& one) { return one.second == entry.second; });
    if (!is_kept) entry.second->EndTurn();
    return !is_kept;
  });
  const MutexLock lock(mutex_);
  outgoing_.swap(kept);
  urls_ = all;
}

std::shared_ptr<Outgoing> EpollTransport::NewOutgoing(Place place, std::vector<PeerUrl> urls, uint64_t id) {
  Outgoing::Environment environment{
      .options = options_,
      .addresses = addresses_,
      .watch = [this, id](int fd) { Watch(fd, id, EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET); },
      .look_up = [this, id](const std::string& host) { LookUpLater(id, host); },
      .go_on_later =
          [tasks = tasks_, id] {
            {
              const MutexLock lock(tasks->mutex);
              tasks->go_on.push_back(id);
            }
            tasks->Wake();
          },
      .random_below = [this](uint64_t limit) { return limit == 0 ? 0 : random_() % limit; },
      .opened =
          [this, place](const Outgoing& open) {
            const std::shared_ptr<Outgoing> bulk = Find({place.first, Lane::kBulk});
            if (place.second == Lane::kRaft && bulk != nullptr) bulk->Follow(open);
          },
      .refused =
          [this, peer = place.first](const Refusal& refusal) {
            if (events_.on_refused) events_.on_refused(peer, refusal);
          },
      .check_format = events_.check_format};
  // Unknown peers share one metric label.
  const raft::NodeId label = members_.contains(place.first) ? place.first : raft::kNobody;
  if (label != raft::kNobody) {
    metrics_.network_known_peers.With({Hexadecimal(options_.self.value), Hexadecimal(label.value)}).Set(1);
  }
  return std::make_shared<Outgoing>(place.first, place.second, std::move(urls), std::move(environment),
                                    PeerMetrics::Of(metrics_, options_.self, label));
}

// Resolves the name on a separate thread, so that a slow name server delays no other connection and no shutdown. Each
// connection has at most one lookup at a time.
void EpollTransport::LookUpLater(uint64_t id, const std::string& host) {
  std::thread([tasks = tasks_, id, host] {
    absl::StatusOr<std::vector<std::string>> addresses = LookUp(host);
    {
      const MutexLock lock(tasks->mutex);
      tasks->answers.push_back({id, host, std::move(addresses)});
    }
    tasks->Wake();
  }).detach();
}

// ---- incoming connections ------------------------------------------------------------------------------------------

IncomingConnections::Environment EpollTransport::ForIncoming() {
  return {.options = options_,
          .events = events_,
          .next_id = [this] { return ++last_id_; },
          .watch = [this](int fd, uint64_t id) { Watch(fd, id, EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET); },
          .unwatch = [this](int fd) { epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr); },
          .metrics_of = [this](raft::NodeId peer) { return MetricsOf(peer); },
          .answer_later =
              [tasks = tasks_](uint64_t id, std::string frame) {
                {
                  const MutexLock lock(tasks->mutex);
                  tasks->to_newcomers.push_back({id, std::move(frame)});
                }
                tasks->Wake();
              },
          .on_callers = [this] { ConnectTo(incoming_.callers().All()); }};
}

// Unknown peers share one metric label, so that they cannot create any number of labels.
PeerMetrics EpollTransport::MetricsOf(raft::NodeId peer) {
  const MutexLock lock(mutex_);
  return PeerMetrics::Of(metrics_, options_.self, outgoing_.contains({peer, Lane::kRaft}) ? peer : raft::kNobody);
}

}  // namespace

absl::StatusOr<std::unique_ptr<TcpTransport>> TcpTransport::Open(TransportOptions options, Metrics& metrics) {
  auto transport = std::make_unique<EpollTransport>(std::move(options), metrics);
  REGENT_RETURN_IF_ERROR(transport->Open());
  return transport;
}

}  // namespace regent::server
