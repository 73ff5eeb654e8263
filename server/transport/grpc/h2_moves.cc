// The part of H2Worker that moves connections between the threads of an engine (h2_balance.h).
#include <algorithm>
#include <iterator>
#include <utility>

#include "glog/logging.h"
#include "server/transport/grpc/h2_balance.h"
#include "server/transport/grpc/h2_worker.h"

namespace regent::server {

void H2Worker::Route::Post(CallOutput outgoing) {
  const bool is_admission = outgoing.input == CallOutput::Input::kAdmitted;
  const auto tell = [is_admission](const std::shared_ptr<H2Worker>& to) {
    if (to->RunsHere()) return;  // the running round will send it
    // Any request can make room for an admission, even during the turn of another worker.
    is_admission ? to->Wake() : TaskScope::Defer(to);
  };
  if (only_worker != nullptr) {
    only_worker->Enqueue(std::move(outgoing));
    return tell(only_worker);
  }
  std::shared_ptr<H2Worker> current;
  {
    const MutexLock lock(mutex);
    current = worker;
    current->Enqueue(std::move(outgoing));
  }
  tell(current);
}

// A thread that has not measured its load lately either sleeps or is stuck in a handler.
double H2Worker::Load(MonotonicTime now) const {
  if (now - measured_at_.load() <= 2 * options_.balance_interval) return load_.load();
  return sleeping_.load() ? 0 : 1;
}

void H2Worker::Balance(MonotonicTime now) {
  // The handlers of a call must not run on two threads at once, so no event may stay behind.
  if (team_.size() == 1 || now - window_begun_ < options_.balance_interval || !events_.empty()) return;
  const std::chrono::duration<double> elapsed = now - std::exchange(window_begun_, now);
  measured_at_.store(now);
  load_.store(std::clamp(1 - std::exchange(slept_, {}) / elapsed, 0.0, 1.0));
  std::vector<ConnectionWork> works;
  for (const auto& [id, connection] : connections_) {
    if (const uint64_t work = std::exchange(RouteOf(*connection).work, 0); work > 0) works.push_back({id, work});
  }
  if (phase_ != Phase::kServing) return;
  std::vector<double> loads;
  loads.reserve(team_.size());
  for (const H2Worker* worker : team_) loads.push_back(worker->Load(now));
  const auto own = static_cast<size_t>(std::ranges::find(team_, this) - team_.begin());
  for (const ConnectionMove& move : ChooseMoves(loads, own, std::move(works))) {
    H2Worker& to = *team_[move.to];
    if (!MoveTo(to, move.connection)) continue;
    to.load_.store(to.Load(now) + move.load);  // so that other threads choose another target
    to.measured_at_.store(now);
    load_.store(load_.load() - move.load);
  }
}

// While the route is locked, no call of the connection can post. So its responses keep their order.
bool H2Worker::MoveTo(H2Worker& to, uint64_t id) {
  std::unique_ptr<H2Connection>& connection = connections_.at(id);
  const auto route = std::static_pointer_cast<Route>(connection->environment().outbox);
  const MutexLock route_lock(route->mutex);
  {
    const MutexLock lock(to.outbox_mutex_);
    if (to.shutdown_deadline_.load() != 0) return false;  // it may have looked for arrivals for the last time
    ++to.expected_;
  }
  PCHECK(epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, connection->fd(), nullptr) == 0);
  std::vector<CallOutput> posted;
  {
    const MutexLock lock(outbox_mutex_);
    const auto theirs = std::stable_partition(outbox_.begin(), outbox_.end(),
                                              [id](const CallOutput& one) { return one.to.connection != id; });
    std::move(theirs, outbox_.end(), std::back_inserter(posted));
    outbox_.erase(theirs, outbox_.end());
  }
  dirty_.erase(connection.get());
  unread_.erase(id);
  {
    const MutexLock lock(to.outbox_mutex_);
    --to.expected_;
    to.moved_in_.push_back(std::move(connection));
    std::ranges::move(posted, std::back_inserter(to.outbox_));
    to.has_posts_.store(true);
  }
  connections_.erase(id);
  route->worker = to.shared_from_this();
  to.Wake();
  return true;
}

}  // namespace regent::server
