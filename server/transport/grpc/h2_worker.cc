#include "server/transport/grpc/h2_worker.h"

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "glog/logging.h"
#include "server/base/runtime/allocation_cache.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/thread_priority.h"

namespace regent::server {
namespace {

constexpr Duration kTick = std::chrono::milliseconds(100);
constexpr uint64_t kTicksPerSecond = std::chrono::seconds(1) / kTick;
constexpr uint64_t kWakeUp = 0;                       // connection IDs start at 1
constexpr size_t kManyAtOnce = 8, kManyInTick = 100;  // responses
constexpr uint64_t kWorkOfResponse = 8 << 10, kWorkOfRead = 16 << 10;

std::atomic<uint64_t> last_connection{0};

thread_local const H2Worker* this_worker = nullptr;  // the worker whose turn or handlers run on this thread

}  // namespace

H2Worker::H2Worker(const RpcEngine::Options& options, MethodTable& methods)
    : options_(options),
      methods_(methods),
      memory_(options.response_memory),
      request_memory_(options.request_memory),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {
  PCHECK(epoll_.get() >= 0 && wake_.get() >= 0) << "raise the limit on open files, or lower --cpus";
  epoll_event event{.events = EPOLLIN, .data = {.u64 = kWakeUp}};
  PCHECK(epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, wake_.get(), &event) == 0);
}

H2Worker::~H2Worker() { CHECK(!thread_.joinable()) << "destroyed before Join"; }

void H2Worker::Start(std::vector<H2Worker*> team) {
  team_ = std::move(team);
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "rpc");
}

// ---- called from any thread -----------------------------------------------------------------------------------------

void H2Worker::AddConnection(ClientConnection connection) {
  {
    const MutexLock lock(outbox_mutex_);
    arrived_.push_back(std::move(connection));
    has_posts_.store(true);
  }
  Wake();
}

void H2Worker::Enqueue(CallOutput&& outgoing) {
  const MutexLock lock(outbox_mutex_);
  outbox_.push_back(std::move(outgoing));
  has_posts_.store(true);
}

bool H2Worker::RunsHere() const { return this_worker == this; }

// The turns of a team's workers do not nest. A part of a list would keep the worker from its other connections.
bool H2Worker::SendsItself() {
  if (!has_team_) return false;
  if (wants_answers() || this_worker != nullptr) return true;
  const MutexLock lock(outbox_mutex_);
  return outbox_.size() >= kManyAtOnce || !resumed_.empty() ||
         std::ranges::any_of(outbox_, [](const CallOutput& one) { return one.part.has_value(); });
}

void H2Worker::Resume(Loop::Task task) {
  {
    const MutexLock lock(outbox_mutex_);
    if (ended_) return;  // `task` is destroyed after the lock is released
    resumed_.push_back(std::move(task));
    has_posts_.store(true);
  }
  has_team_ ? TaskScope::Defer(shared_from_this()) : Wake();
}

void H2Worker::RunDeferred() {
  bool wake = true;
  if (!SendsItself() && turn_.TryLock()) {
    // If a call is destroyed in this turn, it posts its end. That must not start a nested turn.
    const H2Worker* const before = std::exchange(this_worker, this);
    Deliver();
    Flush();
    this_worker = before;
    wake = !events_.empty() || !dirty_.empty() || !unread_.empty() || phase_ != Phase::kServing;
    turn_.Unlock();
  }
  // Something was posted after the outbox was emptied, or while another thread's turn was running.
  if (wake || has_posts_.load()) Wake();
}

void H2Worker::Wake() {
  if (!sleeping_.load() || !sleeping_.exchange(false)) return;
  const uint64_t one = 1;
  [[maybe_unused]] const ssize_t written = write(wake_.get(), &one, sizeof one);
}

void H2Worker::BeginShutdown(MonotonicTime deadline) {
  shutdown_deadline_.store(std::max<int64_t>(1, deadline.time_since_epoch().count()));
  Wake();
}

void H2Worker::Join() {
  if (thread_.joinable()) thread_.join();
}

// ---- the thread ----------------------------------------------------------------------------------------------------

void H2Worker::Run() {
  PreferShortTimeSlice();
  if (this != team_.front()) UseOwnArena();
  CacheAllocationsOfThisThread();
  this_worker = this;
  CallThread::SetCurrent(shared_from_this());
  std::array<epoll_event, 128> ready;
  next_tick_ = SteadyNow() + kTick;
  while (true) {
    sleeping_.store(true);
    const MonotonicTime asleep = SteadyNow();
    const int timeout = HasWork() ? 0 : TimeoutMilliseconds(asleep);
    const int count = epoll_wait(epoll_.get(), ready.data(), ready.size(), timeout);
    sleeping_.store(false);
    const MonotonicTime now = SteadyNow();
    slept_ += now - asleep;
    {
      const MutexLock lock(turn_);
      Adopt();
      Read({ready.data(), static_cast<size_t>(std::max(count, 0))}, now);
    }
    // Handlers run before Flush, so that their responses are sent now. Sending can cause further events.
    RunEvents();
    RunResumed();
    {
      const MutexLock lock(turn_);
      Deliver();
      // Not earlier: a tick takes unanswered calls for calls that wait (h2_answer_budget.h).
      if (now >= next_tick_) TickAll(now);
      AdvanceShutdown(now);
      Flush();
    }
    RunEvents();
    TrimAllocationCache();
    const MutexLock lock(turn_);
    if (phase_ == Phase::kEnded && events_.empty()) break;
    Balance(now);
  }
  DropResumed();
  CallThread::SetCurrent(nullptr);
}

void H2Worker::Read(std::span<const epoll_event> ready, MonotonicTime now) {
  for (const epoll_event& event : ready) {
    const uint64_t id = event.data.u64;  // a copy, because epoll_event is packed
    if (id == kWakeUp) {
      uint64_t wakes;
      [[maybe_unused]] const ssize_t size = read(wake_.get(), &wakes, sizeof wakes);
      continue;
    }
    const auto found = connections_.find(id);
    if (found == connections_.end()) continue;
    if ((event.events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) found->second->OnHangUp();
    // With TLS, reading may have to wait until the socket accepts data.
    const bool may_read = (event.events & ~static_cast<uint32_t>(EPOLLOUT)) != 0 || found->second->is_secure();
    if (may_read) unread_.insert(found->first);
    dirty_.insert(found->second.get());
  }
  for (const uint64_t id : std::exchange(unread_, {})) {
    const auto found = connections_.find(id);
    if (found == connections_.end()) continue;
    if (found->second->OnReadable(now)) unread_.insert(id);
    RouteOf(*found->second).work += kWorkOfRead;
    dirty_.insert(found->second.get());
  }
}

bool H2Worker::RunEvents() {
  std::vector<CallEvent> events;
  {
    const MutexLock lock(turn_);
    events.swap(events_);
  }
  for (CallEvent& event : events) event.Run();
  return !events.empty();
}

void H2Worker::RunResumed() {
  std::vector<Loop::Task> tasks;
  {
    const MutexLock lock(outbox_mutex_);
    tasks.swap(resumed_);
  }
  for (Loop::Task& task : tasks) task();
}

// Destroys tasks that will never run. Their calls keep this object alive, so it must not keep the calls.
void H2Worker::DropResumed() {
  std::vector<Loop::Task> dropped;
  const MutexLock lock(outbox_mutex_);
  ended_ = true;
  dropped.swap(resumed_);
}

bool H2Worker::HasWork() {
  if (has_posts_.load()) return true;
  const MutexLock lock(turn_);
  if (phase_ == Phase::kServing && shutdown_deadline_.load() != 0) return true;  // BeginShutdown wakes it only once
  return !events_.empty() || !unread_.empty() || !dirty_.empty() || phase_ == Phase::kEnded;
}

int H2Worker::TimeoutMilliseconds(MonotonicTime now) {
  using std::chrono::milliseconds;
  const MutexLock lock(turn_);
  if (connections_.empty() && phase_ == Phase::kServing) return -1;
  const auto left = std::chrono::ceil<milliseconds>(next_tick_ - now);
  return static_cast<int>(std::clamp<int64_t>(left.count(), 0, 1000));
}

void H2Worker::Adopt() {
  std::vector<ClientConnection> arrived;
  {
    const MutexLock lock(outbox_mutex_);
    arrived.swap(arrived_);
  }
  for (ClientConnection& client : arrived) {
    const H2Connection::Environment environment{options_, methods_, std::make_shared<Route>(shared_from_this()),
                                                &events_};
    Serve(std::make_unique<H2Connection>(++last_connection, std::move(client), environment, SteadyNow()));
  }
}

void H2Worker::Serve(std::unique_ptr<H2Connection> connection) {
  const uint64_t id = connection->id();
  connection->environment().events = &events_;
  epoll_event event{.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, .data = {.u64 = id}};
  if (epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, connection->fd(), &event) != 0) {
    PLOG(ERROR) << "closing a connection: cannot watch its socket";
    return;
  }
  dirty_.insert(connection.get());
  unread_.insert(id);  // OpenSSL or an earlier worker may have read requests that are not handled yet
  if (phase_ != Phase::kServing) connection->GoAway();
  connections_.emplace(id, std::move(connection));
}

// Passes posted responses to their connections, which may just have moved in.
void H2Worker::Deliver() {
  std::vector<std::unique_ptr<H2Connection>> moved_in;
  {
    const MutexLock lock(outbox_mutex_);
    taken_.swap(outbox_);
    moved_in.swap(moved_in_);
    has_posts_.store(!arrived_.empty() || !resumed_.empty());
  }
  for (std::unique_ptr<H2Connection>& connection : moved_in) Serve(std::move(connection));
  responses_ += taken_.size();
  for (CallOutput& outgoing : taken_) {
    const auto found = connections_.find(outgoing.to.connection);
    if (found == connections_.end()) continue;
    const int32_t stream = outgoing.to.stream;
    const size_t bytes = outgoing.part.has_value() ? api::SizeBytes(*outgoing.part) : outgoing.memory.bytes();
    RouteOf(*found->second).work += kWorkOfResponse + bytes;
    found->second->Answer(stream, std::move(outgoing));
    dirty_.insert(found->second.get());
  }
  taken_.clear();
}

// Sends data, and destroys closed connections.
void H2Worker::Flush() {
  std::erase_if(dirty_, [this](H2Connection* connection) ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_) {
    const bool has_more = connection->Flush();
    if (connection->dead()) connections_.erase(connection->id());
    return !has_more;
  });
}

void H2Worker::TickAll(MonotonicTime now) {
  next_tick_ = now + kTick;
  has_many_responses_.store(std::exchange(responses_, 0) >= kManyInTick);
  const bool is_review = ++ticks_ % kTicksPerSecond == 0;
  if (is_review) CloseStalledReaders();
  for (auto& [id, connection] : connections_) {
    if (is_review) connection->ReviewUploads();
    connection->Tick(now);
    if (!memory_->stops_watches()) connection->WakeWaitingStreams();
    dirty_.insert(connection.get());
  }
}

// Clients treat a closed connection like a restart of the server: they resume their watches, and do not know the outcome of
// their writes.
void H2Worker::CloseStalledReaders() {
  std::vector<std::pair<size_t, uint64_t>> stalled;  // bytes, connection
  for (auto& [id, connection] : connections_) {
    if (const size_t bytes = connection->ReviewReader(); bytes > 0) stalled.emplace_back(bytes, id);
  }
  if (!memory_->is_scarce()) return;
  std::sort(stalled.rbegin(), stalled.rend());
  for (const auto& [bytes, id] : stalled) {
    if (memory_->pressure() == ResponseMemory::Pressure::kNone) return;
    H2Connection* const connection = connections_.at(id).get();
    methods_.refusals().Add(ClientRefusal::kTooMuchMemory, kStalledReaderClosed, connection->peer());
    dirty_.erase(connection);
    connections_.erase(id);
  }
}

void H2Worker::AdvanceShutdown(MonotonicTime now) {
  const int64_t deadline = shutdown_deadline_.load();
  if (deadline == 0 || phase_ == Phase::kEnded) return;
  if (phase_ == Phase::kServing) {
    phase_ = Phase::kDraining;
    for (auto& [id, connection] : connections_) {
      connection->GoAway();
      dirty_.insert(connection.get());
    }
  }
  if (const MutexLock lock(outbox_mutex_); expected_ > 0 || !moved_in_.empty()) return;  // its arrival wakes the thread
  const bool late = now.time_since_epoch().count() >= deadline;
  const bool drained =
      std::all_of(connections_.begin(), connections_.end(), [](const auto& entry) { return entry.second->drained(); });
  if (!late && !drained) {
    next_tick_ = std::min(next_tick_, now + std::chrono::milliseconds(5));
    return;
  }
  for (auto& [id, connection] : connections_) {
    connection->CancelAll(absl::UnavailableError("etcdserver: server stopped"));
    connection->Flush();  // sends as much as the socket accepts
  }
  dirty_.clear();
  connections_.clear();
  phase_ = Phase::kEnded;
}

}  // namespace regent::server
