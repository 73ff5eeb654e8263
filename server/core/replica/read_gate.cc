#include "server/core/replica/read_gate.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/contract/errors.h"

namespace regent::server {
namespace {

constexpr size_t kReadsMax = 100'000;
constexpr Duration kAskAgain = std::chrono::milliseconds(500);

// Moves the selected items out of `items`. Both lists keep their order.
template <typename Item, typename Select>
std::vector<Item> TakeIf(std::vector<Item>& items, Select select) {
  std::vector<Item> taken;
  std::erase_if(items, [&](Item& item) {
    if (!select(item)) return false;
    taken.push_back(std::move(item));
    return true;
  });
  return taken;
}

}  // namespace

ReadGate::ReadGate(Loop& loop, Loop& calls, Applier& applier, Metrics& metrics, Duration election_timeout,
                   std::function<bool(raft::ReadId)> ask)
    : loop_(loop),
      calls_(calls),
      applier_(applier),
      metrics_(metrics),
      ask_again_(std::max(kAskAgain, election_timeout / 2)),
      ask_(std::move(ask)),
      arrived_(kReadsMax) {}

void ReadGate::Wait(MonotonicTime deadline, Ready ready) {
  if (local()) return ready(absl::OkStatus());
  Add({.deadline = deadline, .ready = std::move(ready), .from = CallThread::Current()});
}

// Ignores `local`: the apply loop publishes a view before it reports the lease changes, and only the applied index follows both.
void ReadGate::WaitOnRaftLoop(MonotonicTime deadline, Until until, Ready ready) {
  Add({.deadline = deadline, .ready = std::move(ready), .is_on_raft_loop = true, .until = until});
}

void ReadGate::Add(Waiting waiting) {
  switch (arrived_.Add(waiting)) {
    case Mailbox<Waiting>::Put::kFirst:
      return loop_.Post([this] { TakeArrived(); });
    case Mailbox<Waiting>::Put::kMore:
      return;
    case Mailbox<Waiting>::Put::kFull:
      return waiting.ready(api::ErrTooManyRequests());
    case Mailbox<Waiting>::Put::kClosed:
      return waiting.ready(api::ErrStopped());
  }
}

void ReadGate::TakeArrived() {
  std::vector<Waiting> reads;
  arrived_.Take(reads);
  Ask(std::move(reads));
}

// The core may answer inside `ask_`, so the batch is added first.
void ReadGate::Ask(std::vector<Waiting> reads) {
  if (reads.empty()) return;
  const raft::ReadId id{++last_id_};
  asked_.emplace(id, Batch{loop_.Now(), std::move(reads)});
  if (!ask_(id)) AskLater(std::move(asked_.extract(id).mapped().reads));
}

void ReadGate::AskLater(std::vector<Waiting> reads) {
  unasked_.insert(unasked_.end(), std::make_move_iterator(reads.begin()), std::make_move_iterator(reads.end()));
}

void ReadGate::OnRead(raft::Read read) {
  auto found = asked_.extract(read.id);
  if (found.empty()) return;
  std::vector<Waiting>& reads = found.mapped().reads;
  if (read.index <= applier_.applied()) return Finish(std::move(reads), absl::OkStatus());
  Finish(TakeIf(reads, [](const Waiting& one) { return one.until == Until::kLeaderIsConfirmed; }), absl::OkStatus());
  if (reads.empty()) return;
  // The reads wait here and not in the applier, so that their deadlines hold even if the index is never reached.
  std::vector<Waiting>& waiting = unapplied_[read.index];
  const bool is_first = waiting.empty();
  waiting.insert(waiting.end(), std::make_move_iterator(reads.begin()), std::make_move_iterator(reads.end()));
  if (!is_first) return;
  applier_.WhenApplied(read.index, [this] { loop_.Post([this] { FinishApplied(); }); });
}

void ReadGate::FinishApplied() {
  const auto end = unapplied_.upper_bound(applier_.applied());
  for (auto batch = unapplied_.begin(); batch != end; ++batch) Finish(std::move(batch->second), absl::OkStatus());
  unapplied_.erase(unapplied_.begin(), end);
}

void ReadGate::OnReadFailed(raft::ReadId id) {
  auto found = asked_.extract(id);
  if (found.empty()) return;
  metrics_.server_read_indexes_failed_total.Increment();
  AskLater(std::move(found.mapped().reads));
}

void ReadGate::Finish(std::vector<Waiting> reads, const absl::Status& status) {
  std::vector<Waiting> here = TakeIf(reads, [](const Waiting& read) { return read.is_on_raft_loop; });
  if (!here.empty()) {
    loop_.Post([here = std::move(here), status]() mutable {
      for (Waiting& read : here) read.ready(status);
    });
  }
  // Only a few threads receive calls, so a list is faster than a map.
  std::vector<std::pair<std::shared_ptr<CallThread>, std::vector<Ready>>> threads;
  for (Waiting& read : reads) {
    auto thread = std::find_if(threads.begin(), threads.end(), [&](const auto& one) { return one.first == read.from; });
    if (thread == threads.end()) thread = threads.emplace(thread, std::move(read.from), std::vector<Ready>());
    thread->second.push_back(std::move(read.ready));
  }
  for (auto& [thread, ready] : threads) {
    Loop::Task task = [all = std::move(ready), status]() mutable {
      for (Ready& one : all) one(status);
    };
    if (thread != nullptr) {
      thread->Resume(std::move(task));
    } else {
      calls_.Post(std::move(task));
    }
  }
}

void ReadGate::Tick() {
  const MonotonicTime now = loop_.Now();
  std::vector<Waiting> again = std::exchange(unasked_, {});
  for (auto batch = asked_.begin(); batch != asked_.end();) {
    if (now - batch->second.asked < ask_again_) {
      ++batch;
      continue;
    }
    metrics_.server_slow_read_indexes_total.Increment();
    std::vector<Waiting>& late = batch->second.reads;
    again.insert(again.end(), std::make_move_iterator(late.begin()), std::make_move_iterator(late.end()));
    batch = asked_.erase(batch);
  }
  DropExpired(again);
  Ask(std::move(again));
  for (auto& [index, reads] : unapplied_) DropExpired(reads);
}

void ReadGate::DropExpired(std::vector<Waiting>& reads) {
  Finish(TakeIf(reads, [now = loop_.Now()](const Waiting& read) { return read.deadline <= now; }), api::ErrTimeout());
}

void ReadGate::FailAll(const absl::Status& status) {
  TakeArrived();
  Finish(std::exchange(unasked_, {}), status);
  for (auto& [id, batch] : std::exchange(asked_, {})) Finish(std::move(batch.reads), status);
  for (auto& [index, reads] : std::exchange(unapplied_, {})) Finish(std::move(reads), status);
}

}  // namespace regent::server
