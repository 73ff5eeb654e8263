#include "server/transport/forward/upstream.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "glog/logging.h"

namespace regent::server {
namespace {

constexpr Duration kUpstreamTick = std::chrono::milliseconds(50);
constexpr Duration kPingAfter = std::chrono::milliseconds(200);
constexpr Duration kUploadOfByte = std::chrono::microseconds(8);

size_t RunningBytes(size_t request_bytes) { return Upstream::kCallBytes + 2 * request_bytes; }

absl::Status CheckWanted(const Upstream::Attempt& attempt, bool is_sent, MonotonicTime now) {
  if (attempt.client != nullptr && attempt.client->is_cancelled()) return api::ErrCallCanceled();
  return !is_sent && now >= std::min(attempt.start_by, attempt.header.deadline) ? api::ErrTimeout() : absl::OkStatus();
}

}  // namespace

uint64_t Upstream::Start(Attempt attempt, AttemptDone done) {
  const size_t bytes = attempt.request->size(), queue = attempt.turn_bytes == 0 ? 0 : 1;
  uint64_t number = 0;
  {
    const MutexLock lock(mutex_);
    if (waiting_count_ < limits_.waiting_max &&
        (waiting_count_ == 0 || waiting_bytes_ + bytes <= limits_.call_bytes_max)) {
      number = ++numbers_;
      known_.emplace(number, Known{std::move(attempt), std::exchange(done, nullptr), bytes});
      waiting_[queue].push_back(number);
      ++waiting_count_;
      waiting_bytes_ += bytes;
      if (!std::exchange(is_ticking_, true)) loop_.PostAfter(kUpstreamTick, [this] { Tick(); });
    }
  }
  number == 0 ? done(Fate::kNotSent, api::ErrTooManyRequests()) : StartWaiting();
  return number;
}

bool Upstream::HasRoom(const Known& known) const {
  if (call_bytes_ != 0 && call_bytes_ + stream_bytes_->load() + RunningBytes(known.bytes) > limits_.call_bytes_max)
    return false;
  const size_t turn = known.attempt.turn_bytes;
  return turn == 0 || (!limits_.responses->is_scarce() && (turn_bytes_ == 0 || turn_bytes_ + turn <= turn_bytes_max()));
}

// One thread at a time, because a channel may end a call at once, which would start the next one deeper in the stack.
void Upstream::StartWaiting() {
  for (bool is_first = true;; is_first = false) {
    uint64_t number = 0;
    Attempt attempt;
    absl::Status wanted;
    {
      const MutexLock lock(mutex_);
      if (is_first && is_starting_) return;
      for (std::deque<uint64_t>& queue : waiting_) {
        while (!queue.empty() && !known_.contains(queue.front())) queue.pop_front();
        if (number != 0 || queue.empty() || !HasRoom(known_.at(queue.front()))) continue;
        number = queue.front();
        queue.pop_front();
      }
      is_starting_ = number != 0;
      if (number == 0) return;
      Known& known = known_.at(number);
      wanted = CheckWanted(known.attempt, /*is_sent=*/false, loop_.Now());
      if (wanted.ok()) {
        known.is_sent = true;
        known.sent_at = loop_.Now();
        --waiting_count_;
        waiting_bytes_ -= known.bytes;
        call_bytes_ += RunningBytes(known.bytes);
        turn_bytes_ += known.attempt.turn_bytes;
        attempt = {known.attempt.channel, std::move(known.attempt.header), std::move(known.attempt.request)};
      }
    }
    if (!wanted.ok()) {
      Cancel(number, wanted);
      continue;
    }
    Channel::Cancel cancel = attempt.channel->Unary(attempt.header, *attempt.request,
                                                    [this, number](absl::StatusOr<api::WireMessage> result) {
                                                      End(number, /*is_of_channel=*/true, std::move(result));
                                                    });
    {
      const MutexLock lock(mutex_);
      if (const auto found = known_.find(number); found != known_.end())
        found->second.cancel = std::exchange(cancel, nullptr);
    }
    if (cancel != nullptr) cancel();
  }
}

void Upstream::Cancel(uint64_t number, const absl::Status& why) { End(number, /*is_of_channel=*/false, why); }

// The turn lasts until the response counts in the budget of responses.
void Upstream::End(uint64_t number, bool is_of_channel, absl::StatusOr<api::WireMessage> result) {
  Known known;
  {
    const MutexLock lock(mutex_);
    auto taken = known_.extract(number);
    if (taken.empty()) return;
    known = std::move(taken.mapped());
    if (const uint64_t shape = known.attempt.shape; shape != 0 && result.ok())
      sizes_[shape % sizes_.size()] = {shape, api::SizeBytes(*result)};
    if (!known.is_sent) {
      --waiting_count_;
      waiting_bytes_ -= known.bytes;
    }
  }
  if (!is_of_channel && known.cancel != nullptr) known.cancel();
  known.done(is_of_channel ? Fate::kEnded : known.is_sent ? Fate::kCancelled : Fate::kNotSent, std::move(result));
  if (known.is_sent) {
    const MutexLock lock(mutex_);
    call_bytes_ -= RunningBytes(known.bytes);
    turn_bytes_ -= known.attempt.turn_bytes;
  }
  StartWaiting();
}

void Upstream::Tick() {
  const MonotonicTime now = loop_.Now();
  std::vector<std::pair<uint64_t, absl::Status>> ended;
  std::vector<std::shared_ptr<Channel>> busy;
  const std::set<const Channel*> uploading = Uploading();
  {
    const MutexLock lock(mutex_);
    for (const auto& [number, known] : known_) {
      const Attempt& attempt = known.attempt;
      if (absl::Status wanted = CheckWanted(attempt, known.is_sent, now); !wanted.ok()) {
        ended.emplace_back(number, std::move(wanted));
      } else if (known.is_sent && (attempt.turn_bytes != 0 || uploading.contains(attempt.channel.get())) &&
                 now - attempt.channel->heard() > kPingAfter) {
        busy.push_back(attempt.channel);
      }
    }
    is_ticking_ = !known_.empty();
    if (is_ticking_) loop_.PostAfter(kUpstreamTick, [this] { Tick(); });
  }
  for (const auto& [number, why] : ended) Cancel(number, why);
  for (const std::shared_ptr<Channel>& channel : busy) channel->Ping();
  StartWaiting();
}

std::set<const Channel*> Upstream::Uploading() {
  std::map<const Channel*, MonotonicTime> ends;
  const MutexLock lock(mutex_);
  for (const auto& [number, known] : known_) {
    if (!known.is_sent) continue;
    MonotonicTime& end = ends[known.attempt.channel.get()];
    end = std::max(end, known.sent_at) + static_cast<int64_t>(known.bytes) * kUploadOfByte;
  }
  std::set<const Channel*> channels;
  for (const auto& [channel, end] : ends) {
    if (end > loop_.Now() + kUpstreamTick) channels.insert(channel);  // a small request counts at no time
  }
  return channels;
}

size_t Upstream::TurnBytes(uint64_t shape, Response response) {
  constexpr size_t kFirstWriteBytes = 32 << 10;
  constexpr size_t kFirstLimitedBytes = 256 << 10;
  const MutexLock lock(mutex_);
  const auto& [known, bytes] = sizes_[shape % sizes_.size()];
  if (known == shape) return std::min(2 * bytes + api::kSmallResponseBytes, turn_bytes_max());
  if (response == Response::kUnlimited) return turn_bytes_max() / 2;
  return response == Response::kOfWrite ? kFirstWriteBytes : kFirstLimitedBytes;
}

// Streams leave a quarter for calls.
std::shared_ptr<void> Upstream::ClaimStream() {
  const bool fits = stream_bytes_->fetch_add(kCallBytes) + kCallBytes <= limits_.call_bytes_max / 4 * 3;
  std::shared_ptr<void> claim(stream_bytes_.get(), [bytes = stream_bytes_](void*) { bytes->fetch_sub(kCallBytes); });
  if (fits) return claim;
  LOG_EVERY_N(WARNING, 1000) << "too many streams to forward: raise --memory-bytes, or use a member with a sound disk";
  return nullptr;
}

}  // namespace regent::server
